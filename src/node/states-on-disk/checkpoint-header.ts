// The header of a checkpoint. A checkpoint is a local-only snapshot that omits the state machines which keep their
// state on disk; the header lists their names. Its first bytes are those of a session table in format version 2, so
// that a reader of full snapshots refuses it instead of restoring an empty state.
import { ByteReader, ByteWriter } from '../../codec/binary.js'
import { RaftError } from '../../base/errors.js'
import type { ChunkBuffer } from '../../base/chunk-buffer.js'
import { equalBytes } from '../../base/values.js'

/** The first bytes of a checkpoint: "HRSTSESS" in ASCII, and the version. */
const MAGIC = Uint8Array.of(0x48, 0x52, 0x53, 0x54, 0x53, 0x45, 0x53, 0x53, 2)
/** Size of the header without the state names: magic (9 bytes) and the names' length (4 bytes). */
const FIXED_BYTES = 13
/** Sanity limit for the total size of the state names in a header, far above any real program's. */
const MAX_NAMES_BYTES: number = 1024 * 1024
/** Separates the state names in the header. A name can't contain a space. */
const SEPARATOR = ' '

/**
 * Streams the checkpoint header once `isDurable` resolves, followed by `chunks`. The iterator of `chunks` is created
 * immediately, so that it captures the state before another entry is applied (H52).
 */
export function prependCheckpointHeader(
  names: readonly string[],
  chunks: AsyncIterable<Uint8Array>,
  isDurable: Promise<void>,
): AsyncIterable<Uint8Array> {
  return {
    [Symbol.asyncIterator]() {
      const inner = chunks[Symbol.asyncIterator]()
      let isFirst = true
      return {
        async next() {
          if (!isFirst) return await inner.next()
          isFirst = false
          await isDurable
          return { value: encodeHeader(names) }
        },
        return: async () => (await inner.return?.()) ?? { done: true, value: undefined },
      }
    },
  }
}

/**
 * Reads a checkpoint's header, and returns the names of the omitted states; none for a full snapshot.
 * @throws RaftError RAFT_CORRUPTION; what the stream throws
 */
export async function takeCheckpointHeader(pieces: ChunkBuffer): Promise<readonly string[]> {
  if (!(await pieces.has(MAGIC.length)) || !equalBytes(pieces.peek(MAGIC.length), MAGIC)) return []
  const length = (await pieces.has(FIXED_BYTES))
    ? new ByteReader(pieces.peek(FIXED_BYTES).subarray(MAGIC.length), 'A checkpoint').uint32('length')
    : 0
  if (length === 0 || length > MAX_NAMES_BYTES || !(await pieces.has(FIXED_BYTES + length))) {
    throw new RaftError('RAFT_CORRUPTION', 'the header of the checkpoint is damaged')
  }
  const names = new TextDecoder().decode(pieces.peek(FIXED_BYTES + length).subarray(FIXED_BYTES))
  pieces.drop(FIXED_BYTES + length)
  return names.split(SEPARATOR)
}

function encodeHeader(names: readonly string[]): Uint8Array {
  const text = new TextEncoder().encode(names.join(SEPARATOR))
  const writer = new ByteWriter(new Uint8Array(FIXED_BYTES + text.length), 0)
  writer.raw(MAGIC)
  writer.uint32(text.length)
  writer.raw(text)
  return writer.bytes
}
