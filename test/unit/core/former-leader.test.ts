// The freshness (state age) of a node that has just stopped being leader (H121).
import { freshness } from 'helios-raft/core'
import { describe, expect, it } from 'vitest'
import { heartbeat, heartbeatResponse, SoloCore } from '../../support/solo-core.js'

/** Creates the leader of term 1 with its no-op committed. */
function settledLeader(): SoloCore {
  const leader = new SoloCore()
  leader.becomeLeader()
  leader.acknowledge('b', leader.state.log.lastIndex)
  return leader
}

describe('freshness of a former leader', () => {
  it('a former leader measures the staleness of its state from its last confirmed contact with a quorum', () => {
    const leader = settledLeader()
    leader.clock += 300_000
    const { currentTerm: term } = leader.state
    leader.receive('b', heartbeatResponse({ term, echoMs: leader.clock - 5 }))
    leader.clock += 20
    leader.receive('c', heartbeat({ term: term + 1 }))
    expect(leader.state.role).toBe('follower')
    expect(freshness(leader.state, leader.clock)).toBe(25)
  })

  it("the staleness of a former leader's state is unknown until it has applied everything that it committed", () => {
    const leader = settledLeader()
    const { currentTerm: term } = leader.state
    leader.applies = 'later'
    leader.propose('x')
    leader.acknowledge('b', 2)
    leader.receive('b', heartbeatResponse({ term, echoMs: leader.clock - 5 }))
    leader.receive('c', heartbeat({ term: term + 1 }))
    expect(freshness(leader.state, leader.clock)).toBe(Number.POSITIVE_INFINITY)
    leader.apply()
    expect(freshness(leader.state, leader.clock)).toBe(5)
  })

  it("H63: the staleness of a former leader's state is unknown if it committed nothing in its own term", () => {
    const leader = new SoloCore()
    leader.becomeLeader()
    const { currentTerm: term } = leader.state
    leader.receive('b', heartbeatResponse({ term, echoMs: leader.clock }))
    leader.receive('c', heartbeat({ term: term + 1 }))
    expect(freshness(leader.state, leader.clock)).toBe(Number.POSITIVE_INFINITY)
  })
})
