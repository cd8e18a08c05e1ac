// Checks that a leader doesn't count a ReadIndex request towards its quorum if the request is from an earlier term, or
// from a peer whose store isn't the one recorded for that member (H19). Also checks that the leader skips the heartbeat
// round only if it forms a quorum with the requester. The read would almost always be correct anyway, so no other check
// would detect such a bug.
import { findMember } from '../../core/configuration.js'
import type { CoreEvent, CoreView, Output } from '../../core/index.js'
import { hasQuorum, isSoleVoter } from '../../core/quorum.js'

export class ReadRequestChecker {
  #output: Output | null = null
  /** Number of messages in `#output` from earlier steps. */
  #messageCount = 0
  #quorum: CoreView['quorum'] | null = null

  /** Called after each step of the core. Returns a description of the violation, or null. */
  observe(state: CoreView, event: CoreEvent | null, output: Output | null): string | null {
    const earlier = output === this.#output ? this.#messageCount : 0
    // Accept the quorum from before the step too, because one step may serve the read and then append a configuration.
    const quorums = [this.#quorum ?? state.quorum, state.quorum]
    this.#quorum = state.quorum
    this.#output = output
    this.#messageCount = output?.messages.length ?? 0
    if (output === null || event?.type !== 'receive' || event.message.type !== 'readIndexRequest') return null
    const { from, message: request } = event
    const isServed = output.messages
      .slice(earlier)
      .some(({ message }) => message.type === 'readIndexResponse' && message.readIndex >= 0)
    if (!isServed) return null
    if (request.term !== state.currentTerm) {
      return `a readIndexRequest of term ${request.term} counted in term ${state.currentTerm}`
    }
    const leader = state.leaderId ?? from
    if (request.byLease || quorums.some((quorum) => isSoleVoter(quorum, leader))) return null
    if (!quorums.some((quorum) => hasQuorum(quorum, new Set([leader, from])))) {
      return `a readIndexRequest of ${from} confirmed its read, although the two are no quorum` // H62
    }
    const expected = findMember(state.log.configurations.at(-1)?.configuration ?? null, from)?.storeId
    if (expected === undefined || expected === state.peerStoreIds.get(from)) return null
    return `a readIndexRequest of ${from} counted, although it doesn't have the store '${expected}'` // H19
  }
}
