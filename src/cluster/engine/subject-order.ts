// Orders calls that may have to wait before they are sent, such as a map `update` or a queue's first job. Each call
// names the things that it affects (its subjects, such as map keys), and takes a ticket, which is queued on each of them.
// A call delays only the later calls that share one of its subjects.
import type { CallOptions } from '../../node/options/call-options.js'
import { Queue } from '../../base/queue.js'
import type { Waiters } from './waiters.js'

/**
 * Default timeout for waiting on earlier calls, longer than all retries of an `update`. A call's own timeout starts
 * only after this wait, so that it doesn't fail merely because earlier calls are slow.
 */
const WAIT: CallOptions = { timeoutMs: 60_000 }

export interface Ticket {
  readonly subjects: readonly string[]
  isEnded: boolean
}

export class SubjectOrder {
  readonly #waiters: Waiters
  /**
   * For each subject (such as a map key), the tickets of its pending calls, in call order. An ended ticket is never
   * left at the front of a queue.
   */
  readonly #bySubject = new Map<string, Queue<Ticket>>()

  constructor(waiters: Waiters) {
    this.#waiters = waiters
  }

  /** Whether no call is currently holding a ticket. */
  get isIdle(): boolean {
    return this.#bySubject.size === 0
  }

  /** Returns the last ticket queued on this subject; undefined if there is none, so that a new call needn't wait. */
  lastOf(subject: string): Ticket | undefined {
    return this.#bySubject.get(subject)?.last
  }

  /** Queues a ticket on each of these subjects, which must be distinct. The caller must pass the ticket to `end`. */
  take(subjects: readonly string[]): Ticket {
    const ticket = { subjects, isEnded: false }
    for (const subject of subjects) {
      const tickets = this.#bySubject.get(subject)
      if (tickets === undefined) this.#bySubject.set(subject, new Queue([ticket]))
      else tickets.push(ticket)
    }
    return ticket
  }

  /** Returns whether this ticket must still wait for an earlier ticket on one of its subjects. */
  isWaiting(ticket: Ticket): boolean {
    return !ticket.isEnded && ticket.subjects.some((subject) => this.#bySubject.get(subject)?.first !== ticket)
  }

  /**
   * Resolves when all earlier calls on the ticket's subjects have ended their tickets.
   * @param what - describes the earlier calls, for the error message
   * @throws RaftError RAFT_TIMEOUT, RAFT_ABORTED, RAFT_STOPPED
   */
  async wait(ticket: Ticket, what: string, options: CallOptions = WAIT): Promise<void> {
    await this.#waiters.until(() => !this.isWaiting(ticket) || undefined, { ...options, what, topic: ticket })
  }

  /** Ends a ticket, so that later calls on its subjects continue once all earlier tickets have ended too. Idempotent. */
  end(ticket: Ticket): void {
    if (ticket.isEnded) return
    ticket.isEnded = true
    for (const subject of ticket.subjects) {
      const tickets = this.#bySubject.get(subject)
      if (tickets?.first !== ticket) continue
      while (tickets.first?.isEnded === true) tickets.shift()
      if (tickets.first === undefined) this.#bySubject.delete(subject)
      else this.#waiters.changed(tickets.first)
    }
  }
}
