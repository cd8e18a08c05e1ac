// Encodes commands and copies the bytes, because a codec may reuse its buffer while the log still holds them (H96, H97).
import { encodeTemporarily, msgpackCodec } from '../../codec/msgpack.js'
import { SharedChunks } from '../../codec/shared-chunks.js'
import { isRaftError, RaftError, textOf } from '../../base/errors.js'
import type { Codec } from '../../interfaces/codec.js'
import { isBytes, kindOf } from '../../base/values.js'
import type { NodeRules } from '../rules/node-rules.js'

/** Size from which copying a command costs more than checking first whether it will be refused, in bytes. */
const LARGE_COMMAND_BYTES = 32 * 1024

/** Throws to refuse a command. It must not keep the bytes, which the codec may reuse. */
export type CommandCheck = (encoded: Uint8Array, timeoutMs: number) => void

/**
 * Encodes all of the commands, or none, into our own buffers: a codec may return a view of a buffer that it reuses.
 * @param prepare - returns what goes into the log for a command under a state machine version, or throws to refuse it
 * @returns the encoder. Its `checkLarge` may throw to refuse a single large command before it is copied, given
 * the call's `timeoutMs`
 * @throws RaftError RAFT_INVALID_OPTION, which says which command failed
 */
export function encoderOf(
  codec: Codec<unknown>,
  rules: Pick<NodeRules, 'keepEncoded'>,
  prepare: (command: unknown, version: number) => unknown,
): (commands: readonly unknown[], version: number, checkLarge?: CommandCheck, timeoutMs?: number) => Uint8Array[] {
  const chunks = new SharedChunks()
  const copy = (bytes: Uint8Array): Uint8Array => chunks.copy(bytes)
  const encodeMany = (commands: readonly unknown[], version: number): Uint8Array[] =>
    commands.map((command, position) => {
      try {
        return rules.keepEncoded(encode(codec, prepare(command, version)), copy)
      } catch (error) {
        if (!isRaftError(error)) throw error
        throw new RaftError(error.code, `commands[${position}]: ${error.message}`, {
          cause: error.cause,
          retryable: error.retryable,
        })
      }
    })
  return (commands, version, checkLarge, timeoutMs = 0) => {
    if (commands.length !== 1) return encodeMany(commands, version)
    const encoded = encode(codec, prepare(commands[0], version))
    if (encoded.length >= LARGE_COMMAND_BYTES) checkLarge?.(encoded, timeoutMs)
    return [rules.keepEncoded(encoded, copy)]
  }
}

function encode(codec: Codec<unknown>, command: unknown): Uint8Array {
  let encoded: unknown
  try {
    encoded = codec === msgpackCodec ? encodeTemporarily(command) : codec.encode(command)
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
