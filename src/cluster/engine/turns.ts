// Orders calls that may have to wait before they are sent, such as a map `update` or a queue's first job. Each call
// names the things that it affects (its subjects, such as map keys), and gets a place in line (a turn) for each. A call
// delays only the later calls that share one of its subjects.
import type { CallOptions } from '../../node/options/call-options.js'
import { Queue } from '../../base/queue.js'
import type { Waiters } from './waiters.js'

/**
 * Default timeout for waiting on earlier calls, longer than all retries of an `update`. A call's own timeout starts
 * only after this wait, so that it doesn't fail merely because earlier calls are slow.
 */
const WAIT: CallOptions = { timeoutMs: 60_000 }

export interface Turn {
  readonly subjects: readonly string[]
  isEnded: boolean
}

export class Turns {
  readonly #waiters: Waiters
  /**
   * For each subject (such as a map key), its pending calls' places in line (turns), in call order. Ended turns are
   * never left at the front of a line.
   */
  readonly #bySubject = new Map<string, Queue<Turn>>()

  constructor(waiters: Waiters) {
    this.#waiters = waiters
  }

  /** Whether no call is currently holding or waiting for a turn. */
  get isIdle(): boolean {
    return this.#bySubject.size === 0
  }

  /** Returns the last turn queued on this subject; undefined if there is none, so that a new call needn't wait. */
  lastOf(subject: string): Turn | undefined {
    return this.#bySubject.get(subject)?.last
  }

  /** Queues a turn on each of these subjects, which must be distinct. The caller must pass the turn to `end`. */
  take(subjects: readonly string[]): Turn {
    const turn = { subjects, isEnded: false }
    for (const subject of subjects) {
      const turns = this.#bySubject.get(subject)
      if (turns === undefined) this.#bySubject.set(subject, new Queue([turn]))
      else turns.push(turn)
    }
    return turn
  }

  /** Returns whether this turn must still wait for an earlier turn on one of its subjects. */
  isHeld(turn: Turn): boolean {
    return !turn.isEnded && turn.subjects.some((subject) => this.#bySubject.get(subject)?.first !== turn)
  }

  /**
   * Resolves when all earlier calls on the turn's subjects have ended their turns.
   * @param what - describes the earlier calls, for the error message
   * @throws RaftError RAFT_TIMEOUT, RAFT_ABORTED, RAFT_STOPPED
   */
  async wait(turn: Turn, what: string, options: CallOptions = WAIT): Promise<void> {
    await this.#waiters.until(() => !this.isHeld(turn) || undefined, { ...options, what, topic: turn })
  }

  /** Ends a turn, so that later calls on its subjects continue once all earlier turns have ended too. Idempotent. */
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
