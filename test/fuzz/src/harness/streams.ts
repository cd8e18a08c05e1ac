// Byte stream helpers for fuzzing streaming parsers.

/** Yields `bytes` in chunks of `chunkBytes`. */
export async function* inChunks(bytes: Uint8Array, chunkBytes: number): AsyncGenerator<Uint8Array> {
  for (let from = 0; from < bytes.length; from += chunkBytes) yield bytes.subarray(from, from + chunkBytes)
}

/** Maximum number of single-byte chunks from `bytewise`. Each chunk costs a parser a few microseconds. */
const MAX_CHUNKS = 1_000

/** Splits `bytes` into single-byte chunks. For a long input, the last chunk holds the remainder. */
export function bytewise(bytes: Uint8Array): readonly Uint8Array[] {
  const pieces = Array.from(bytes.subarray(0, MAX_CHUNKS), (_, at) => bytes.subarray(at, at + 1))
  return [...pieces, bytes.subarray(MAX_CHUNKS)]
}

export async function bytesIn(chunks: AsyncIterable<Uint8Array>): Promise<Uint8Array> {
  const found: Uint8Array[] = []
  for await (const chunk of chunks) found.push(chunk)
  return Buffer.concat(found)
}
