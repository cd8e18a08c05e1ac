// Redis's error texts for failures that are only detected when a command is applied.
import { MAX_RESULT_BYTES } from '../result-limits.js'
import type { KvFailed } from '../command.js'

/**
 * Returns the error text for a failure.
 * @param name - the command name
 */
export function failureText(failure: KvFailed['failure'], name: string): string {
  return FAILURES[failure](name)
}

const FAILURES: Readonly<Record<KvFailed['failure'], (name: string) => string>> = {
  notInteger: () => 'ERR value is not an integer or out of range',
  overflow: () => 'ERR increment or decrement would overflow',
  expiryOutOfRange: (name) => `ERR invalid expire time in '${name}' command`,
  notFloat: () => 'ERR value is not a valid float',
  notFinite: () => 'ERR increment would produce NaN or Infinity',
  noSuchKey: () => 'ERR no such key',
  tooLong: () => 'ERR string exceeds maximum allowed size (proto-max-bulk-len)',
  answersTooLong: () => `ERR not run: the answers of a transaction may hold ${MAX_RESULT_BYTES} bytes of values`,
}
