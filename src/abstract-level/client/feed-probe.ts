// Distinguishes an idle feed from a feed whose node can't reach a majority. While feeds of a `ReplicatedLevel` are
// waiting, the probe makes one linearizable read per interval for all of them.
import type { Timer } from '../../interfaces/clock.js'
import { isRaftError } from '../../base/errors.js'
import { hasCode } from '../../base/values.js'
import { LevelError } from '../errors.js'
import type { Link } from './link.js'

const INTERVAL_MS = 1_000

/** @param error - null if this node is up to date */
type Listener = (error: LevelError | null) => void

export class FeedProbe {
  readonly #link: Link
  readonly #onConnected: () => void
  readonly #listeners = new Set<Listener>()
  /** Stays set while the read is in flight. */
  #timer: Timer | null = null

  constructor(link: Link, onConnected: () => void) {
    this.#link = link
    this.#onConnected = onConnected
  }

  /** Calls `listener` after each read. Returns a function that removes the listener. */
  listen(listener: Listener): () => void {
    this.#listeners.add(listener)
    this.#schedule()
    return () => void this.#listeners.delete(listener)
  }

  /** Cancels the next read. Call it when all feeds have ended. */
  stop(): void {
    this.#timer?.cancel()
    this.#timer = null
  }

  #schedule(): void {
    const { clock } = this.#link
    if (this.#listeners.size > 0) this.#timer ??= clock.schedule(clock.now() + INTERVAL_MS, () => void this.#probe())
  }

  async #probe(): Promise<void> {
    const { store } = this.#link
    const timer = this.#timer
    const { summary } = store
    try {
      if (this.#listeners.size > 0) {
        await this.#link.barrier('linearizable')
        this.#onConnected()
        this.#notify(null)
      }
    } catch (cause) {
      // A node that is still applying changes is behind, not cut off.
      if (hasCode(cause, 'LEVEL_CONNECTION_LOST') && store.summary === summary) this.#notify(lostError(cause))
    }
    if (this.#timer !== timer) return
    this.#timer = null
    this.#schedule()
  }

  #notify(error: LevelError | null): void {
    for (const listener of [...this.#listeners]) listener(error)
  }
}

function lostError(error: unknown): LevelError {
  const { message, cause } = error as LevelError
  const reason = isRaftError(cause, 'RAFT_DIVERGED') ? 'states differ' : "this process can't reach a majority"
  const text = `the feed may be missing changes, because ${reason} (${message})`
  const advice = 'continue after the last cursor, here or on another process'
  return new LevelError('LEVEL_CONNECTION_LOST', `${text}: ${advice}`, { cause, retryable: true })
}
