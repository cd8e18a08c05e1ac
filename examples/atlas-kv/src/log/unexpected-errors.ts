// Rate-limited logging of unexpected errors. A client that triggers them repeatedly can't flood the log: the next
// logged line reports how many were suppressed.
import type { Logger } from 'helios-raft'

/** Maximum number of lines per PERIOD_MS. */
const MAX_LINES = 10
const PERIOD_MS = 10_000

/**
 * Returns a rate-limited error logging function that never throws.
 * @param now - returns monotonic time, in ms
 */
export function unexpectedErrors(logger: Pick<Logger, 'error'>, now: () => number): (error: unknown) => void {
  let beganAt = Number.NEGATIVE_INFINITY
  let lines = 0
  let suppressed = 0
  return (error) => {
    if (now() - beganAt >= PERIOD_MS) {
      beganAt = now()
      lines = 0
    }
    lines += 1
    if (lines > MAX_LINES) {
      suppressed += 1
      return
    }
    logger.error(suppressed === 0 ? { error } : { error, leftOut: suppressed }, 'Unexpected error')
    suppressed = 0
  }
}
