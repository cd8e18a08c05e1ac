// Recognises the error of a read beyond a buffer, by which the stores detect a truncated file.
import { isError } from '../base/values.js'

/** Returns whether `value` is a RangeError, as thrown by a read past the end of a buffer in our code or Node's. */
export function isRangeError(value: unknown): value is RangeError {
  return isError(value) && value.name === 'RangeError'
}
