// Checks both sides of a leadership transfer (thesis §3.10, H20): which node is sent TimeoutNow, which node campaigns
// as a result, and what the leader accepts in the meantime. Breaking these rules loses no data, so no other check would
// detect it.
import type { CoreEvent, CoreView, LogIndex, Message, NodeId, Term } from '../../core/index.js'

export class TransferChecker {
  #electionTimeoutMs: number
  #state: CoreView | null = null
  #lastIndex: LogIndex = 0
  #wasTransferring = false
  /** Term of the last TimeoutNow received. */
  #timeoutNowTerm: Term = -1
  #timeoutNowAt = Number.NEGATIVE_INFINITY
  #term: Term = 0
  /**
   * Whether the node's last reported backlog of unapplied entries would take at least two election timeouts to apply.
   */
  #isBehind = false

  /** @param electionTimeoutMs - Infinity if unknown, in which case a transfer may take any length of time */
  constructor(electionTimeoutMs: number) {
    this.#electionTimeoutMs = electionTimeoutMs
  }

  /** Called after each step of the core. Returns a description of the violation, or null. */
  observe(state: CoreView, event: CoreEvent | null): string | null {
    if (event?.type === 'reconfigure') this.#electionTimeoutMs = event.electionTimeoutMs
    const isTransferring = state.transfer !== null
    const isPointless = !this.#wasTransferring && transfersToSlower(state)
    const hasTaken = this.#wasTransferring && isTransferring && state.log.lastIndex > this.#lastIndex
    const arrived = event?.type === 'receive' ? event.message : null
    if (arrived?.type === 'timeoutNow') this.#timeoutNowTerm = arrived.term
    const isUnfit = this.#acceptsOfferWhileBehind(state, event)
    const isProposal = event?.type === 'propose' || arrived?.type === 'proposeRequest'
    this.#state = state
    this.#lastIndex = state.log.lastIndex
    this.#wasTransferring = isTransferring
    if (isPointless) return 'its disk is slow, and it hands over to a voter that holds no more than itself' // H125
    if (isUnfit) return 'it accepted an offer of leadership although it is far from having applied its log' // H87
    // Check the transfer's deadline only on ticks, because the core doesn't check timeouts while it processes messages.
    const sinceMs = event?.type === 'tick' && state.transfer !== null ? state.now - state.transfer.startedAt : 0
    if (sinceMs >= this.#electionTimeoutMs) return `it still hands over after ${sinceMs} ms` // H20
    return hasTaken && isProposal ? 'it took a proposal while it was handing over' : null // H20
  }

  /** Called before each message is sent. Returns a description of the violation, or null. */
  onSend(to: NodeId, message: Message): string | null {
    if (message.type === 'requestVote' && message.leadershipTransfer && this.#timeoutNowTerm !== message.term - 1) {
      return `it asked for votes of term ${message.term} in the name of a leader that had not told it to` // H20
    }
    if (message.type !== 'timeoutNow' || this.#state === null || this.#state.transfer === null) return null
    const matchIndex = this.#state.progress.get(to)?.matchIndex ?? 0
    // The target must be fully caught up, except in an `immediate` transfer, which the leader starts because its
    // entries can't reach its peers (H132).
    if (matchIndex === this.#state.log.lastIndex || this.#state.transfer.kind === 'immediate') return null
    return `it told ${to} to campaign, which has ${matchIndex} of ${this.#state.log.lastIndex} entries` // H20
  }

  /**
   * Returns whether the node campaigned on a TimeoutNow that it should have declined because of its backlog of
   * unapplied entries. A node may decline a TimeoutNow, unless it arrives within an election timeout of the previous
   * one.
   */
  #acceptsOfferWhileBehind(state: CoreView, event: CoreEvent | null): boolean {
    const hasCampaigned = state.role === 'candidate' && state.currentTerm > this.#term
    this.#term = state.currentTerm
    if (event?.type === 'applied' && event.backlogMs !== undefined) {
      this.#isBehind = event.backlogMs >= 2 * this.#electionTimeoutMs
    }
    if (event?.type !== 'receive' || event.message.type !== 'timeoutNow') return false
    const isOffer = state.now - this.#timeoutNowAt >= this.#electionTimeoutMs
    this.#timeoutNowAt = state.now
    return isOffer && this.#isBehind && hasCampaigned
  }
}

/**
 * Returns whether the leader is transferring leadership because of its slow disk, with no evidence that the target's
 * disk is faster.
 */
function transfersToSlower({ transfer, storageStall, progress, persistedIndex, now }: CoreView): boolean {
  if (transfer === null || transfer.id !== 0 || storageStall.handedOverAt !== now) return false
  return (progress.get(transfer.to)?.matchIndex ?? 0) <= persistedIndex
}
