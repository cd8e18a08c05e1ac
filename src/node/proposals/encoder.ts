// Encodes commands and copies the bytes, because a codec may reuse its buffer while the log still holds them (H96, H97).
// `CommandChunks` makes those copies cheap.
import { isRaftError, RaftError, textOf } from '../../errors.js'
import type { Codec } from '../../interfaces/codec.js'
import { isBytes, kindOf } from '../../values.js'
import type { NodeRules } from '../rules/node-rules.js'

/**
 * Encodes all of the commands, or none, into bytes of our own: a codec may return a view of a buffer that it reuses.
 * @param prepare - returns what goes into the log for a command, or throws to refuse it
 * @throws RaftError RAFT_INVALID_OPTION, which says which of several it was
 */
export function encoderOf(
  codec: Codec<unknown>,
  rules: Pick<NodeRules, 'keepEncoded'>,
  prepare: (command: unknown) => unknown,
): (commands: readonly unknown[]) => Uint8Array[] {
  const chunks = new CommandChunks()
  const copy = (bytes: Uint8Array): Uint8Array => chunks.copy(bytes)
  return (commands) =>
    commands.map((command, position) => {
      try {
        return rules.keepEncoded(encode(codec, prepare(command)), copy)
      } catch (error) {
        if (commands.length === 1 || !isRaftError(error)) throw error
        throw new RaftError(error.code, `commands[${position}]: ${error.message}`, { cause: error.cause })
      }
    })
}

function encode(codec: Codec<unknown>, command: unknown): Uint8Array {
  let encoded: unknown
  try {
    encoded = codec.encode(command)
  } catch (error) {
    if (isRaftError(error)) throw error
    const message = `the codec can't encode the command: ${textOf(error)}`
    throw new RaftError('RAFT_INVALID_OPTION', message, { cause: error })
  }
  if (isBytes(encoded)) return encoded
  throw new RaftError(
    'RAFT_INVALID_OPTION',
    `the codec encoded a command as ${kindOf(encoded)}: it must return a Uint8Array`,
  )
}

/** Size of a chunk, which commands that come about the same time share, bytes. */
export const CHUNK_BYTES = 65_536
/** Smaller commands don't share a chunk: V8 keeps their bytes in its own heap, which costs next to nothing. */
const LEAST_SHARED_BYTES = 65
/** Larger commands don't share a chunk: they would waste too much of one that has no room for them. */
const MOST_SHARED_BYTES: number = CHUNK_BYTES / 16

/**
 * Memory for the commands that a node appends. Small ones share chunks, because separate memory for each would cost more than
 * all other work on a proposal. Commands that are appended together lie together in the log, and leave it together.
 */
export class CommandChunks {
  #chunk = new Uint8Array(0)
  #usedBytes = 0

  /** Returns the same bytes in memory that nobody else changes. */
  copy(bytes: Uint8Array): Uint8Array {
    const { length } = bytes
    if (length < LEAST_SHARED_BYTES || length > MOST_SHARED_BYTES) return new Uint8Array(bytes)
    if (this.#usedBytes + length > this.#chunk.length) {
      this.#chunk = new Uint8Array(CHUNK_BYTES)
      this.#usedBytes = 0
    }
    const first = this.#usedBytes
    this.#usedBytes += length
    this.#chunk.set(bytes, first)
    return this.#chunk.subarray(first, this.#usedBytes)
  }
}
