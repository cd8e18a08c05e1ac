// The Raft snapshot format of a LevelState: magic bytes, then records, each with key length (4 bytes), value size (4
// bytes), key and checksummed value. The summary record comes last, so that truncation is detected. Equal states give
// equal bytes.
import { RaftError } from '../../base/errors.js'
import { ChunkBuffer } from '../../base/chunk-buffer.js'
import { equalBytes } from '../../base/values.js'
import {
  checksumIn,
  decodeSummary,
  encodeSummary,
  isIntact,
  type StateFormat,
  type Summary,
  SUMMARY_KEY,
  valueOf,
} from './records.js'
import type { Entry } from './verified-reads.js'

/** The first bytes of a Raft snapshot: "HRSTLEVL" in ASCII, and the format number. */
const MAGIC = Uint8Array.of(0x48, 0x52, 0x53, 0x54, 0x4c, 0x45, 0x56, 0x4c, 1)
const HEADER_BYTES = 8

export type SnapshotEntry = readonly [key: string, sealed: Buffer]

export async function* encodeSnapshot(
  pages: AsyncIterable<readonly Entry[]>,
  summary: Summary,
  format: StateFormat = 1,
): AsyncGenerator<Uint8Array> {
  yield MAGIC.slice()
  for await (const page of pages) yield encodeRecords(page)
  yield encodeRecords([[SUMMARY_KEY, encodeSummary(summary, format)]])
}

/**
 * Decodes a Raft snapshot, passing its entries to `store` as they arrive, and returns its summary record.
 * @throws RaftError RAFT_VERSION, RAFT_CORRUPTION; what the stream or `store` throws
 */
export async function decodeSnapshot(
  chunks: AsyncIterable<Uint8Array>,
  store: (entries: readonly SnapshotEntry[]) => Promise<void>,
): Promise<Summary> {
  const stream = new ChunkBuffer(chunks, 'the snapshot')
  try {
    if (!(await stream.has(MAGIC.length)) || !equalBytes(stream.peek(MAGIC.length), MAGIC)) {
      const text = 'the snapshot was not written by a LevelState of this release'
      throw new RaftError(
        'RAFT_VERSION',
        `${text}: start the program that wrote it, and import its data into a new state`,
      )
    }
    stream.drop(MAGIC.length)
    for (let neededBytes = HEADER_BYTES; await stream.has(neededBytes);) {
      const { entries, usedBytes, nextBytes } = decodeRecords(stream.peek(stream.heldBytes))
      stream.drop(usedBytes)
      neededBytes = nextBytes
      const summary = entries.at(-1)?.[0] === SUMMARY_KEY ? entries.pop() : undefined
      await store(entries)
      if (summary === undefined) continue
      // Read the stream to its end, because a checksum mismatch of the Raft snapshot is thrown only there.
      if (await stream.has(1)) throw damaged('continues after its end')
      return decodeSummary(summary[1])
    }
    throw damaged('ends early')
  } finally {
    await stream.close()
  }
}

function encodeRecords(entries: readonly Entry[]): Uint8Array {
  const bytes = Buffer.allocUnsafe(
    entries.reduce((sum, [key, { length }]) => sum + HEADER_BYTES + key.length + length, 0),
  )
  let at = 0
  for (const [key, sealed] of entries) {
    at = bytes.writeUInt32BE(sealed.length, bytes.writeUInt32BE(key.length, at))
    at += bytes.write(key, at, 'latin1')
    at = bytes.writeInt32BE(checksumIn(sealed), at)
    at += valueOf(sealed).copy(bytes, at)
  }
  return bytes
}

/**
 * Decodes the complete records in `held`, stopping after the summary record that ends a Raft snapshot. Also returns how
 * many bytes the next record needs.
 */
function decodeRecords(held: Uint8Array): { entries: SnapshotEntry[]; usedBytes: number; nextBytes: number } {
  const bytes = Buffer.from(held.buffer, held.byteOffset, held.length)
  const entries: SnapshotEntry[] = []
  let at = 0
  while (at + HEADER_BYTES <= bytes.length && entries.at(-1)?.[0] !== SUMMARY_KEY) {
    const keyEnd = at + HEADER_BYTES + bytes.readUInt32BE(at)
    const end = keyEnd + bytes.readUInt32BE(at + 4)
    if (end > bytes.length) return { entries, usedBytes: at, nextBytes: end - at }
    const entry: SnapshotEntry = [bytes.toString('latin1', at + HEADER_BYTES, keyEnd), bytes.subarray(keyEnd, end)]
    if (!isIntact(...entry)) throw damaged('has a record that fails its checksum')
    entries.push(entry)
    at = end
  }
  return { entries, usedBytes: at, nextBytes: HEADER_BYTES }
}

function damaged(problem: string): RaftError {
  return new RaftError('RAFT_CORRUPTION', `the snapshot of a LevelState ${problem}`)
}
