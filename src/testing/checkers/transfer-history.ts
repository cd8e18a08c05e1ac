// Records the leadership transfers of a run (thesis §3.10), so that the checks that count leader changes can tell a
// deliberate change from a disruption. It checks nothing itself: that is the job of `transfer-checker.ts`.
import type { Message } from '../../core/messages.js'
import type { Transfer } from '../../core/state.js'
import type { NodeId, Term } from '../../core/types.js'

export class TransferHistory {
  /**
   * For each term, the leader that sent TimeoutNow for a requested transfer: one that the user asked for, or one made
   * before a snapshot that blocks the event loop.
   */
  readonly #requested = new Map<Term, NodeId>()
  readonly #automaticCounts = new Map<Term, number>()
  readonly #accepted = new Set<Term>()

  /** Called with each message that a node sends, and that node's transfer in progress. */
  onSend(from: NodeId, message: Message, transfer: Pick<Transfer, 'id'> | null): void {
    if (message.type === 'requestVote' && message.leadershipTransfer) this.#accepted.add(message.term - 1)
    if (message.type !== 'timeoutNow') return
    if (transfer !== null && transfer.id !== 0) this.#requested.set(message.term, from)
    else this.#automaticCounts.set(message.term, this.automaticCount(message.term) + 1)
  }

  /** Returns whether a node has campaigned because of a TimeoutNow of this term. */
  wasAccepted(term: Term): boolean {
    return this.#accepted.has(term)
  }

  /**
   * Returns how many TimeoutNow messages the leader of this term has sent on its own initiative rather than for a
   * requested transfer, as after a stall.
   */
  automaticCount(term: Term): number {
    return this.#automaticCounts.get(term) ?? 0
  }

  /**
   * Returns how many different leaders made a requested transfer that started an election for `term` or a later term.
   */
  requestersFrom(term: Term): number {
    const accepted = [...this.#requested].filter(([each]) => each + 1 >= term && this.wasAccepted(each))
    return new Set(accepted.map(([, id]) => id)).size
  }
}
