// Handles releases (of a lock, for example) that happen while the cluster is closing. A release call must not settle
// until the cluster has applied it: the program may exit right after the call, and other processes would then have to
// wait for a timeout to get the lock.
import type { Clock } from '../../interfaces/clock.js'
import type { Registration } from './liveness.js'
import { Waiters } from './waiters.js'

/**
 * Maximum number of releases proposed individually during shutdown. The final `bye` command releases everything that
 * this process holds, but has to queue after them, so further releases just wait for `bye`.
 */
const MAX_RELEASES = 1_024
/** Timeout for each of two waits: for a proposed release to be applied, and for the shutdown to finish. */
const CALL = { timeoutMs: 5_000 }

export class ShutdownReleases {
  /**
   * Pending waits during shutdown. `Liveness.waiters` can't be used, because it rejects all waits once closing has
   * begun.
   */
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
   * Proposes a release (of a lock, for example), and normally resolves when shutdown is complete. While tasks are still
   * running, it resolves as soon as the release is applied instead, because the caller may be one of the tasks that
   * shutdown is waiting for.
   * @param session - null to skip the proposal and rely on the final `bye` command, which releases everything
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
      // Ignore the failure: this process's final `bye` command releases everything, if it reaches the cluster.
      return false
    }
  }
}
