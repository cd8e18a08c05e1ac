// Handles releases (of a lock, for example) that happen while the cluster is closing. The call must not settle until
// the cluster has the release: the program may exit right after it, and other processes would then have to wait for a
// timeout.
import type { Clock } from '../../interfaces/clock.js'
import type { Registration } from './liveness.js'
import { Waiters } from './waiters.js'

/**
 * Maximum number of individual releases during shutdown. The `bye` command frees everything but is queued behind them,
 * so further calls just wait for `bye`.
 */
const MAX_RELEASES = 1_024
/** Timeout for a release's result, and for the shutdown to finish. */
const CALL = { timeoutMs: 5_000 }

export class ShutdownReleases {
  /** Separate from the waiters of `Liveness`, which have already been ended. */
  readonly #waiters: Waiters
  readonly #closed: Promise<unknown>
  readonly #hasTasks: () => boolean
  #count = 0

  /** @param closed - settles when shutdown is complete and the process may exit */
  constructor(clock: Clock, closed: Promise<unknown>, hasTasks: () => boolean) {
    this.#waiters = new Waiters(clock)
    this.#closed = closed
    this.#hasTasks = hasTasks
  }

  /**
   * Proposes a release and resolves when shutdown is complete. While tasks are running, it resolves as soon as the
   * entry is applied, because the caller may be one of the tasks that shutdown is waiting for.
   * @param session - null to skip the proposal and rely on the `bye` command
   */
  async submit(session: Registration['session'] | null, entry: unknown): Promise<void> {
    const isReleased = session === null || (await this.#propose(session, entry))
    if (!(isReleased && this.#hasTasks())) await this.#waiters.settled(this.#closed, CALL)
  }

  async #propose(session: Registration['session'], entry: unknown): Promise<boolean> {
    this.#count += 1
    if (this.#count > MAX_RELEASES) return false
    try {
      await session.propose(entry, CALL)
      return true
    } catch {
      // Leave the release to the `bye` command, if that gets through.
      return false
    }
  }
}
