// Guards the node against its logger, which is user code and may throw, and limits how often a line repeats. No line ever contains a
// payload (H110).
import type { Clock } from '../../interfaces/clock.js'
import type { Logger } from '../../interfaces/logger.js'
import { oneLine } from '../../values.js'
import { BoundedMap } from './bounded-map.js'

/** Passes lines on, each as one line, and ignores exceptions of the logger: logging must not stop a node. */
export function guardedLogger(logger: Logger): Logger {
  const guard = (level: keyof Logger) => (fields: object, message: string) => {
    try {
      logger[level](fields, oneLine(message))
    } catch {
      // There is nowhere to report it.
    }
  }
  return { debug: guard('debug'), info: guard('info'), warn: guard('warn'), error: guard('error') }
}

/** Shortest time between two lines of the same kind, ms. */
const REPEAT_MS = 5_000
/** Kinds of lines that are remembered; beyond it the oldest is forgotten. */
const MAX_KINDS = 256

/** Lets each kind of line through only once in a while, so that a broken peer can't fill a disk. */
export class LogThrottle {
  readonly #clock: Clock
  readonly #lastAt = new BoundedMap<string, number>(MAX_KINDS)

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Whether a line of this kind is due. */
  allows(kind: string): boolean {
    const now = this.#clock.now()
    const lastAt = this.#lastAt.get(kind)
    if (lastAt !== undefined && now - lastAt < REPEAT_MS) return false
    this.#lastAt.set(kind, now)
    return true
  }
}
