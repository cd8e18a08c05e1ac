// Matches the documented errors that the library's parsers throw to reject an input.
import { isRaftError, type RaftErrorCode } from '../../../../dist/base/errors.js'

/** Returns a predicate that matches a RaftError with one of the given codes. */
export function isErrorWithCode(...codes: readonly RaftErrorCode[]): (error: unknown) => boolean {
  return (error) => isRaftError(error, ...codes)
}
