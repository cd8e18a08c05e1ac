// The framing of a SQLite state's snapshots: a stream of key-value pairs, each preceded by its two lengths. Encoding
// and decoding hold at most one chunk and one record in memory.

export type Pair = readonly [key: Uint8Array, value: Uint8Array]

const HEADER_BYTES = 8

export function encodeRecords(pairs: readonly Pair[]): Buffer {
  const bytes = Buffer.allocUnsafe(
    pairs.reduce((sum, [key, value]) => sum + HEADER_BYTES + key.length + value.length, 0),
  )
  let at = 0
  for (const [key, value] of pairs) {
    at = bytes.writeUInt32BE(value.length, bytes.writeUInt32BE(key.length, at))
    bytes.set(key, at)
    bytes.set(value, at + key.length)
    at += key.length + value.length
  }
  return bytes
}

/** Decodes a stream of chunks into records. A record may span several chunks. */
export async function* decodeRecords(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<[key: Buffer, value: Buffer]> {
  let rest = Buffer.alloc(0)
  for await (const chunk of chunks) {
    rest = Buffer.concat([rest, chunk])
    while (rest.length >= HEADER_BYTES) {
      const middle = HEADER_BYTES + rest.readUInt32BE(0)
      const end = middle + rest.readUInt32BE(4)
      if (rest.length < end) break
      yield [rest.subarray(HEADER_BYTES, middle), rest.subarray(middle, end)]
      rest = rest.subarray(end)
    }
  }
  if (rest.length > 0) throw new Error('the snapshot ends within a record')
}
