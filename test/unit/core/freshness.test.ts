// The state age that a node reports, in cases where underestimating it would allow a stale read.
import { freshness } from 'helios-raft/core'
import { describe, expect, it } from 'vitest'
import { append, entriesOf, heartbeat, heartbeatResponse, SoloCore } from '../../support/solo-core.js'

const UNKNOWN = Number.POSITIVE_INFINITY
const SUSPENDED_MS = 60_000

describe('freshness', () => {
  it("the staleness of a follower's state is unknown until it has applied everything that the leader had committed", () => {
    const node = new SoloCore({ currentTerm: 1 })
    node.applies = 'later'
    node.receive('b', append({ term: 1, entries: entriesOf(1, 1, 1), leaderCommit: 2 }))
    node.clock = 60
    node.receive('b', heartbeat({ term: 1, leaderCommit: 2, echoBoot: 1, echoMs: 40 }))
    node.step({ type: 'applied', now: 60, index: 1 })
    expect(freshness(node.state, 60)).toBe(UNKNOWN)
    node.step({ type: 'applied', now: 60, index: 2 })
    expect(freshness(node.state, 60)).toBe(20)
  })

  it('H117: after its machine was suspended, a follower does not use a heartbeat exchange begun before the suspend to estimate how stale its data is', () => {
    const node = new SoloCore({ currentTerm: 1 })
    node.clock = 60
    node.receive('b', heartbeat({ term: 1 }))
    node.wallTime += SUSPENDED_MS
    node.receive('b', heartbeat({ term: 1, echoBoot: 1, echoMs: 50 }))
    expect(freshness(node.state, 60)).toBe(UNKNOWN)
  })

  it('H117: when estimating how stale its data may be, a leader ignores responses to heartbeats that it sent before its machine was suspended', () => {
    const leader = new SoloCore()
    leader.becomeLeader()
    leader.acknowledge('b', 1)
    leader.tick(30)
    const { sentMs } = leader.last('heartbeat')
    leader.wallTime += SUSPENDED_MS
    leader.receive('b', heartbeatResponse({ term: 1, echoMs: sentMs }))
    expect(freshness(leader.state, leader.clock)).toBe(UNKNOWN)
    leader.tick(30)
    leader.receive('b', heartbeatResponse({ term: 1, echoMs: leader.last('heartbeat').sentMs }))
    expect(freshness(leader.state, leader.clock)).toBe(0)
  })

  it("the leader's heartbeat echoes the newest timestamp that the follower has sent since its latest restart", () => {
    const leader = new SoloCore()
    leader.becomeLeader()
    leader.acknowledge('b', 1)
    const echoed = (boot: number, sentMs: number) => {
      leader.receive('b', heartbeatResponse({ term: 1, boot, sentMs, echoMs: leader.clock }))
      leader.sent = []
      leader.tick(30)
      const { echoBoot, echoMs } = leader.sent
        .map(({ to, message }) => (to === 'b' && message.type === 'heartbeat' ? message : null))
        .find((beat) => beat !== null)!
      return [echoBoot, echoMs]
    }
    expect(echoed(1, 50)).toEqual([1, 50])
    expect(echoed(1, 40)).toEqual([1, 50])
    expect(echoed(2, 5)).toEqual([2, 5])
    expect(echoed(1, 90)).toEqual([2, 5])
  })
})
