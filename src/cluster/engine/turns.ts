// Orders the calls that may have to wait before they are sent, such as an `update` or the first job of a queue. Such a
// call holds back the later calls on the same subject, but no others. A subject is a map key, for example.
import type { CallOptions } from '../../node/options/call-options.js'
import { Queue } from '../../node/platform/queue.js'
import type { Waiters } from './waiters.js'

/**
 * Default limit of the wait for a turn, which outlasts all retries of an `update`. The call's own timeout begins with its
 * turn, as in the `Pacer`, so that it doesn't fail merely because earlier calls are slow.
 */
const WAIT: CallOptions = { timeoutMs: 60_000 }

export interface Turn {
  readonly subjects: readonly string[]
  isEnded: boolean
}

export class Turns {
  readonly #waiters: Waiters
  /** The turns of each subject, in call order. The first has never ended. Each belongs to one pending call. */
  readonly #bySubject = new Map<string, Queue<Turn>>()

  constructor(waiters: Waiters) {
    this.#waiters = waiters
  }

  /** Whether no call has a turn on any subject. */
  get isIdle(): boolean {
    return this.#bySubject.size === 0
  }

  /** Returns the latest turn on this subject; undefined if a call needn't wait. */
  lastOf(subject: string): Turn | undefined {
    return this.#bySubject.get(subject)?.last
  }

  /** Takes a turn after all others on these distinct subjects. The caller must end it. */
  take(subjects: readonly string[]): Turn {
    const turn = { subjects, isEnded: false }
    for (const subject of subjects) {
      const turns = this.#bySubject.get(subject)
      if (turns === undefined) this.#bySubject.set(subject, new Queue([turn]))
      else turns.push(turn)
    }
    return turn
  }

  /** Returns whether an earlier turn still holds this one back. */
  isHeld(turn: Turn): boolean {
    return !turn.isEnded && turn.subjects.some((subject) => this.#bySubject.get(subject)?.first !== turn)
  }

  /**
   * Resolves when all earlier turns have ended.
   * @param what - describes the earlier calls, for the error message
   * @throws RaftError RAFT_TIMEOUT, RAFT_ABORTED, RAFT_STOPPED
   */
  async wait(turn: Turn, what: string, options: CallOptions = WAIT): Promise<void> {
    await this.#waiters.until(() => !this.isHeld(turn) || undefined, { ...options, what, topic: turn })
  }

  /** Lets the later calls continue, once the earlier turns have ended too. Idempotent. */
  end(turn: Turn): void {
    if (turn.isEnded) return
    turn.isEnded = true
    for (const subject of turn.subjects) {
      const turns = this.#bySubject.get(subject)
      if (turns?.first !== turn) continue
      while (turns.first?.isEnded === true) turns.shift()
      if (turns.first === undefined) this.#bySubject.delete(subject)
      else this.#waiters.changed(turns.first)
    }
  }
}
