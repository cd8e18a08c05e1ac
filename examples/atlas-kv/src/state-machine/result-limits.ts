// Size limits for command results. Every node keeps a session's results until they are acknowledged.
import { isTyped, type KvCommand, type KvResult } from './command.js'

/**
 * Maximum bytes of values in the results of one transaction. Once it is exceeded, further commands that return a value
 * aren't run. Even with one more result, the total is less than a session can store.
 */
export const MAX_RESULT_BYTES: number = 7 * 1024 * 1024

/** Returns whether the command's result may be as large as a value. */
export function returnsValue(command: KvCommand): boolean {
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
      return returnsValue(command.command)
    case 'transaction':
      return command.commands.some(returnsValue)
    default:
      return false
  }
}

/** Returns the total size of the values and keys in a result. */
export function bytesIn(result: KvResult): number {
  if (result instanceof Uint8Array) return result.length
  if (isTyped(result)) return bytesIn(result.parts)
  return Array.isArray(result) ? result.reduce((sum: number, item: KvResult) => sum + bytesIn(item), 0) : 0
}
