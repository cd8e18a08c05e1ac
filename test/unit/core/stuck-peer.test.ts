// H132 on a single core: when a peer counts as cut off from entries, which voter takes over, and when a lost forwarded
// proposal triggers a link test.
import type { NodeId } from 'helios-raft/core'
import { describe, expect, it } from 'vitest'
import { peersWithoutEntries } from '../../../src/core/large-messages.js'
import { heartbeat, heartbeatResponse, SoloCore, type SoloOptions } from '../../support/solo-core.js'

/** The leader of term 1, with an election timeout of 100 ms. Its peers have entry 1. */
class Leader extends SoloCore {
  constructor(options: SoloOptions = {}) {
    super({ heartbeatIntervalMs: 10, ...options })
    this.becomeLeader()
    for (const peer of this.peers) this.acknowledge(peer, 1)
  }

  get peers(): NodeId[] {
    return [...this.state.progress.keys()]
  }

  get cutOff(): readonly NodeId[] {
    return peersWithoutEntries(this.state, 100)
  }

  /** Advances time while the peers answer heartbeats but acknowledge no entries. */
  advance(ms: number, peers = this.peers): void {
    for (let left = ms; left > 0; left -= 10) {
      this.tick(Math.min(10, left))
      this.answer(peers)
    }
  }

  answer(peers: readonly NodeId[], boot = 1): void {
    for (const peer of peers) this.receive(peer, heartbeatResponse({ term: 1, boot }))
  }

  /** Proposes an entry that no peer acknowledges, and runs one round of heartbeats. */
  getStuck(): this {
    this.propose('stuck')
    this.advance(10)
    return this
  }

  /** Closes the peers' connections, losing the messages in flight. The peers then answer a heartbeat. */
  dropConnections(peers = this.peers): void {
    for (const peer of peers) this.peerStatus(peer, 'closed')
    this.answer(peers)
  }

  get successors(): unknown[] {
    return this.transfers.flatMap((outcome) => (outcome.type === 'begun' ? outcome.to : []))
  }
}

describe('peersWithoutEntries', () => {
  it.each([
    [199, [], []],
    [200, ['b', 'c'], ['b']],
  ])(
    'if connections close after entries have gone unacknowledged for %i ms, the followers that the leader flags as unable to receive entries are %j',
    (ms, cutOff, successors) => {
      const leader = new Leader().getStuck()
      leader.advance(ms)
      leader.dropConnections()
      leader.advance(10)
      expect([leader.cutOff, leader.successors]).toEqual([cutOff, successors])
    },
  )

  it('the leader does not suspect a link of dropping large messages if the follower has every entry, or does not answer heartbeats either', () => {
    const leader = new Leader().getStuck()
    leader.acknowledge('b', 2)
    leader.advance(300, ['b'])
    leader.dropConnections()
    expect(leader.cutOff).toEqual([])
  })

  it('the leader does not suspect a link of dropping large messages if the follower is behind because it needs a snapshot', () => {
    const leader = new Leader().getStuck()
    leader.acknowledge('b', 2)
    leader.step({
      type: 'snapshotTaken',
      now: leader.clock,
      lastIncludedIndex: 2,
      compactableIndex: 2,
      expendableIndex: 2,
    })
    leader.dropConnections(['c'])
    leader.advance(300)
    leader.dropConnections(['c'])
    expect([leader.state.progress.get('c')?.state, leader.cutOff]).toEqual(['snapshot', []])
  })

  it.each<[string, (leader: Leader) => void]>([
    ['acknowledges an entry', (leader) => leader.acknowledge('c', 2)],
    ['responds that it is busy', (leader) => leader.acknowledge('c', 1, { outcome: 'busy' })],
    ['restarts', (leader) => leader.answer(['c'], 2)],
  ])("the leader stops suspecting a follower's link of dropping large messages when the follower %s", (_, happen) => {
    const leader = new Leader().getStuck()
    leader.advance(200)
    leader.dropConnections(['c'])
    expect(leader.cutOff).toEqual(['c'])
    happen(leader)
    expect(leader.cutOff).toEqual([])
  })

  it.each([
    [1, ['c']],
    [2, []],
  ])(
    'a rejected AppendEntries makes the leader suspect a link of dropping large messages only if the follower got no new entry (its log ends at %i)',
    (hintIndex, cutOff) => {
      const leader = new Leader()
      leader.propose('2', '3')
      leader.advance(250)
      leader.acknowledge('c', 3, { outcome: 'mismatch', hintIndex, hintTerm: 1 })
      leader.answer(['c'])
      expect(leader.cutOff).toEqual(cutOff)
    },
  )
})

describe('a link that keeps losing the first message of a backlog', () => {
  /** Lets c reject the second message and accept the probe, until the leader pauses. Returns the number of resends. */
  function loseUntilPause(leader: Leader): number {
    const progress = leader.state.progress.get('c')!
    for (let resends = 0; resends < 100; resends++) {
      const sentBefore = leader.sent.length
      const { matchIndex } = progress
      leader.acknowledge('c', matchIndex + 1, { outcome: 'mismatch', hintIndex: matchIndex, hintTerm: 1 })
      if (leader.sent.length === sentBefore) return resends
      leader.acknowledge('c', matchIndex)
    }
    return Number.POSITIVE_INFINITY
  }

  it('the leader resends lost entries four times at once, and then once per heartbeat', () => {
    const leader = new Leader()
    leader.propose('2', '3', '4')
    expect(loseUntilPause(leader)).toBe(4)
    leader.advance(10)
    expect(leader.sent.findLast(({ to }) => to === 'c')?.message).toMatchObject({ entries: { length: 3 } })
    leader.acknowledge('c', 1)
    expect(loseUntilPause(leader)).toBe(0)
  })

  it('the leader resends lost entries at once again after the follower has acknowledged one', () => {
    const leader = new Leader()
    leader.propose('2', '3', '4')
    loseUntilPause(leader)
    leader.acknowledge('c', 2)
    expect(loseUntilPause(leader)).toBe(4)
  })
})

describe('a leader that cannot commit', () => {
  function escapeAgain(leader: Leader): void {
    leader.advance(1_000)
    leader.dropConnections()
    leader.advance(10)
  }

  it('a leader whose entries do not reach its followers tries another voter if its first leadership transfer fails', () => {
    const leader = new Leader().getStuck()
    for (const _ of [1, 2]) escapeAgain(leader)
    expect(leader.successors).toEqual(['b', 'c'])
  })

  it('a leader whose entries do not reach its followers hands over to the voter with the longest log, never to a learner', () => {
    const leader = new Leader({ learners: ['d'] })
    leader.propose('2', '3')
    leader.acknowledge('c', 2)
    leader.acknowledge('d', 3)
    for (const _ of [1, 2]) escapeAgain(leader)
    expect(leader.successors).toEqual(['c', 'c'])
  })

  it('a leader whose entries do not reach its followers waits four times longer before its second transfer than its first', () => {
    const leader = new Leader().getStuck()
    escapeAgain(leader)
    leader.advance(790)
    expect(leader.successors).toHaveLength(1)
    leader.advance(10)
    expect(leader.successors).toHaveLength(2)
  })

  it('a leader that cannot deliver entries to its followers does not start its own leadership transfer while a user-requested transfer is in progress', () => {
    const leader = new Leader().getStuck()
    leader.advance(200)
    leader.dropConnections()
    leader.transfer('c')
    leader.advance(10)
    expect(leader.successors).toEqual(['c'])
  })
})

describe('a follower with an unanswered forwarded proposal', () => {
  function forwarded(): SoloCore {
    const node = new SoloCore()
    node.tick(20)
    node.receive('b', heartbeat({ term: 1 }))
    node.propose('x'.repeat(256))
    return node
  }
  function reportsAfter(node: SoloCore, ms: number, term = 1): number[] {
    node.tick(ms)
    node.receive('b', heartbeat({ term }))
    return node.take('unansweredForward').map(({ message }) => message.sizeBytes)
  }

  it('a follower that forwarded a large proposal and got no response within an election timeout reports this to the leader exactly once', () => {
    const node = forwarded()
    node.propose('x'.repeat(999))
    node.receive('b', {
      type: 'proposeResponse',
      term: 1,
      boot: 1,
      number: 2,
      refusal: null,
      firstIndex: 2,
      entryTerm: 1,
    })
    expect([99, 1, 50].map((ms) => reportsAfter(node, ms))).toEqual([[], [256], []])
  })

  it('a follower whose forwarded proposal went unanswered does not report this to the leader if the term has changed in the meantime', () => {
    const node = forwarded()
    expect([reportsAfter(node, 50), reportsAfter(node, 50, 2)]).toEqual([[], []])
  })
})

describe('a leader that receives unansweredForward', () => {
  const report = (leader: Leader, from = 'b', term = 1): number => {
    leader.receive(from, { type: 'unansweredForward', term, sizeBytes: 300 })
    return leader.state.log.lastIndex - 1
  }

  it('when followers report that their proposals went unanswered, the leader tests its links with a large entry at most once every five seconds', () => {
    const leader = new Leader()
    const tests = [1, 4_999, 1].map((ms) => {
      leader.advance(ms)
      return report(leader)
    })
    expect(tests).toEqual([1, 1, 2])
  })

  it('the leader ignores a report that a forwarded proposal went unanswered if it is from a non-member or an old term, or during a leadership transfer', () => {
    const leader = new Leader()
    expect([report(leader, 'x'), report(leader, 'b', 0)]).toEqual([0, 0])
    leader.transfer('c')
    expect(report(leader)).toBe(0)
  })
})
