// Handles what ends here while the cluster closes, such as a lock being released. The call must not settle before the
// others know, because the program may exit after that call, and they would have to wait for it to time out.
import type { Clock } from '../../interfaces/clock.js'
import type { Registration } from './liveness.js'
import { Waiters } from './waiters.js'

/**
 * The goodbye frees everything at once, and is queued after these. So their number is limited; further calls wait for
 * it.
 */
const MAX_WORDS = 1_024
/** Longest wait for an answer, and for the end of the closing. */
const CALL = { timeoutMs: 5_000 }

export class ShutdownReleases {
  /** Those of the life have ended by now. */
  readonly #waits: Waiters
  readonly #closed: Promise<unknown>
  readonly #hasTasks: () => boolean
  #count = 0

  /** @param closed - settles when nothing is left to do before the process may end */
  constructor(clock: Clock, closed: Promise<unknown>, hasTasks: () => boolean) {
    this.#waits = new Waiters(clock)
    this.#closed = closed
    this.#hasTasks = hasTasks
  }

  /**
   * Resolves when the closing is over. While tasks are running, it resolves as soon as the entry is applied: the caller
   * may be one of them, and the closing waits for those.
   * @param session - null if there is nothing to say but the goodbye
   */
  async say(session: Registration['session'] | null, entry: unknown): Promise<void> {
    const isSaid = session === null || (await this.#propose(session, entry))
    if (!(isSaid && this.#hasTasks())) await this.#waits.settled(this.#closed, CALL)
  }

  async #propose(session: Registration['session'], entry: unknown): Promise<boolean> {
    this.#count += 1
    if (this.#count > MAX_WORDS) return false
    try {
      await session.propose(entry, CALL)
      return true
    } catch {
      // The goodbye frees it, if anything does.
      return false
    }
  }
}
