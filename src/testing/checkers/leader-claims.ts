// Tracks what a node has heard from leaders since it started: which term has a leader, and the commit index. This is
// derived from received messages rather than the core's state, because it is used to test how the core handles
// rolled-back disks (H131).
import type { CoreEvent, CoreView, LogIndex, NodeId, Term } from '../../core/index.js'
import type { LogEnd } from '../disk/durable-log.js'

export class LeaderClaims {
  #commitIndex: LogIndex = 0
  #commitTerm: Term = 0
  #leaderTerm: Term = 0
  #votedFor: NodeId | null = null

  knowsLeaderOf(term: Term): boolean {
    return this.#leaderTerm === term
  }

  /** Returns whether the reported commit position is beyond a log with the given last entry. */
  isAheadOf({ lastLogIndex, lastLogTerm }: LogEnd): boolean {
    return this.#commitIndex > lastLogIndex || this.#commitTerm > lastLogTerm
  }

  /** Called after each step of the core. Returns a description of the violation, or null. */
  observe({ currentTerm, votedFor }: CoreView, event: CoreEvent | null): string | null {
    const hasVoted = votedFor !== null && votedFor !== this.#votedFor
    this.#votedFor = votedFor
    if (event?.type !== 'receive' || event.message.term !== currentTerm) return null
    const { from, message } = event
    if (message.type === 'requestVote' && hasVoted && this.knowsLeaderOf(currentTerm)) {
      return `it voted for ${from} in term ${currentTerm}, whose leader it had heard` // H131
    }
    if (message.type !== 'heartbeat' && message.type !== 'appendEntries') return null
    this.#leaderTerm = currentTerm
    this.#commitIndex = Math.max(this.#commitIndex, message.leaderCommit)
    if (message.prevLogIndex <= message.leaderCommit) this.#commitTerm = Math.max(this.#commitTerm, message.prevLogTerm)
    if (message.type === 'heartbeat' && message.echoMs >= 0) this.#commitTerm = currentTerm
    return null
  }
}
