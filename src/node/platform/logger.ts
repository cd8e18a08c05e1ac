// Guards the node against its logger, which is user code and may throw, and limits how often a line repeats. No line ever contains a
// payload (H110).
import type { Clock } from '../../interfaces/clock.js'
import type { Logger } from '../../interfaces/logger.js'
import { oneLine } from '../../base/values.js'
import { BoundedMap } from '../../base/bounded-map.js'

/** Wraps a logger so that messages stay on one line and its exceptions are ignored. Logging must never stop a node. */
export function guardedLogger(logger: Logger): Logger {
  const guard = (level: keyof Logger) => (fields: object, message: string) => {
    try {
      logger[level](fields, oneLine(message))
    } catch {
      // Swallow the error: the logger itself has failed, so there is nowhere to report it.
    }
  }
  return { debug: guard('debug'), info: guard('info'), warn: guard('warn'), error: guard('error') }
}

/** Shortest time between two lines of the same kind, in ms. */
const REPEAT_MS = 5_000
/** Maximum number of line kinds tracked; the oldest is evicted. */
const MAX_KINDS = 256

/** Rate-limits each kind of log line, so that a broken peer can't fill a disk. */
export class LogThrottle {
  readonly #clock: Clock
  readonly #lastAt = new BoundedMap<string, number>(MAX_KINDS)

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Whether a line of this kind may be logged now. */
  allows(kind: string): boolean {
    const now = this.#clock.now()
    const lastAt = this.#lastAt.get(kind)
    if (lastAt !== undefined && now - lastAt < REPEAT_MS) return false
    this.#lastAt.set(kind, now)
    return true
  }
}
