// Size limits for answers. Every node keeps a session's answers until they are acknowledged.
import { isTyped, type KvCommand, type KvResult } from './command.js'

/**
 * Bytes of values in the answers of one transaction. Past them, a command that would answer with another isn't run. With one more
 * answer it is still less than a session can keep.
 */
export const ANSWER_BYTES: number = 7 * 1024 * 1024

/** Whether the answer may be as large as a value. */
export function answersWithValue(command: KvCommand): boolean {
  switch (command.type) {
    case 'set':
      return command.returnPrevious
    case 'take':
    case 'renew':
    case 'get':
    case 'getMany':
    case 'keys':
    case 'scan':
    case 'script':
      return true
    case 'within':
      return answersWithValue(command.command)
    case 'transaction':
      return command.commands.some(answersWithValue)
    default:
      return false
  }
}

/** Of the values and keys in a result. */
export function bytesIn(result: KvResult): number {
  if (result instanceof Uint8Array) return result.length
  if (isTyped(result)) return bytesIn(result.parts)
  return Array.isArray(result) ? result.reduce((sum: number, item: KvResult) => sum + bytesIn(item), 0) : 0
}
