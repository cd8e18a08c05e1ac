// Checks a node that stalled for longer than an election timeout (H16, H105). Its timers fire late and prove nothing,
// so it must not campaign or step down until its peers have had a full timeout to reach it.
import { type CoreEvent, type CoreView, isVoter, type NodeId } from '../../core/index.js'

export class StallChecker {
  #electionTimeoutMs: number
  /** Time of the last event, on the node's own clock. */
  #now = Number.NEGATIVE_INFINITY
  #wokeAt = Number.NEGATIVE_INFINITY
  #preVoteRound = 0
  /** The node's own id if it was the leader after the last event. */
  #ledAs: NodeId | null = null

  constructor(electionTimeoutMs: number) {
    this.#electionTimeoutMs = electionTimeoutMs
  }

  /** Called after each step of the core. Returns a description of the violation, or null. */
  observe(state: CoreView, event: CoreEvent | null): string | null {
    const now = event?.now ?? state.now
    if (event !== null && now - this.#now > this.#electionTimeoutMs) this.#wokeAt = now
    if (event?.type === 'reconfigure') this.#electionTimeoutMs = event.electionTimeoutMs
    // If a peer resets its connection, the node may act immediately: unlike a timer that fired late, a reset shows that
    // the peer is really gone.
    if (event?.type === 'peerStatus' && event.status === 'reset') this.#wokeAt = Number.NEGATIVE_INFINITY
    const campaigns = state.preVoteRound > this.#preVoteRound
    const stepsDown = this.#ledAs !== null && state.role !== 'leader' && !hasLostVote(state, this.#ledAs)
    this.#now = now
    this.#preVoteRound = state.preVoteRound
    this.#ledAs = state.role === 'leader' ? state.leaderId : null
    const sinceMs = now - this.#wokeAt
    const isAlone = state.quorum.incoming.length === 1
    if (event?.type !== 'tick' || isAlone || sinceMs >= this.#electionTimeoutMs || !(campaigns || stepsDown)) {
      return null
    }
    const what = campaigns ? 'campaigned' : 'gave its leadership up'
    return `it ${what} ${Math.round(sinceMs)} ms after a process pause, although only its own timers were late` // H105
  }
}

/**
 * Returns whether a committed configuration has removed the node's vote. Such a leader must step down whatever its
 * timers say (thesis §4.2.2), and may do so on any event.
 */
function hasLostVote({ quorum, log, commitIndex }: CoreView, id: NodeId): boolean {
  return !isVoter(quorum, id) && (log.configurations.at(-1)?.index ?? 0) <= commitIndex
}
