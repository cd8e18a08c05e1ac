// ReadIndex and freshness (§8, thesis §6.4; H62-H67, H121).
import * as fc from 'fast-check'
import { freshness, type Message } from 'helios-raft/core'
import { describe, expect, it } from 'vitest'
import { MAX_PENDING_READS } from '../../../src/core/read-index.js'
import { both, CoreCluster, ofType, to } from '../../support/core-cluster.js'
import { append, heartbeat, heartbeatResponse, SoloCore } from '../../support/solo-core.js'

/** Creates the leader of term 1 with its no-op committed. */
function settledLeader(options: ConstructorParameters<typeof SoloCore>[0] = {}): SoloCore {
  const leader = new SoloCore(options)
  leader.becomeLeader()
  leader.acknowledge('b', leader.state.log.lastIndex)
  leader.sent = []
  return leader
}

const answer = (leader: SoloCore, from: string, round: number) =>
  leader.receive(from, heartbeatResponse({ term: leader.state.currentTerm, round, echoMs: leader.clock }))

describe('a linearizable read on the leader', () => {
  // Parity: E RawNodeReadIndex
  it('H62: the leader serves a read only after a quorum has answered a heartbeat', () => {
    const leader = settledLeader()
    const id = leader.read()
    expect(leader.reads).toEqual([])
    answer(leader, 'b', leader.last('heartbeat').round)
    expect(leader.reads).toEqual([{ type: 'ready', id, readIndex: 1 }])
  })

  it('H63: a new leader delays a linearizable read until an entry of its own term commits, and returns a read index that includes that entry', () => {
    const leader = new SoloCore({ terms: [1, 1, 2] })
    leader.becomeLeader()
    const id = leader.read()
    leader.sent = []
    answer(leader, 'b', leader.state.readRound)
    leader.tick(30)
    answer(leader, 'b', leader.state.readRound)
    expect(leader.reads).toEqual([])
    leader.acknowledge('b', 4)
    answer(leader, 'b', leader.last('heartbeat').round)
    expect(leader.reads).toEqual([{ type: 'ready', id, readIndex: 4 }])
  })

  it('H64, H121: a read is never confirmed by a heartbeat round that was sent before the read arrived', () => {
    const leader = settledLeader()
    const first = leader.read()
    const { round } = leader.last('heartbeat')
    const second = leader.read()
    answer(leader, 'b', round)
    expect(leader.reads.map((read) => read.id)).toEqual([first])
    const next = leader.last('heartbeat').round
    expect(next).toBeGreaterThan(round)
    answer(leader, 'c', round)
    expect(leader.reads).toHaveLength(1)
    answer(leader, 'c', next)
    expect(leader.reads.map((read) => read.id)).toEqual([first, second])
  })

  // Parity: M linearizable: learner ignored
  it('H64: heartbeat responses from learners do not confirm a read', () => {
    const leader = settledLeader({ learners: ['l', 'm'] })
    leader.read()
    const { round } = leader.last('heartbeat')
    answer(leader, 'l', round)
    answer(leader, 'm', round)
    expect(leader.reads).toEqual([])
    answer(leader, 'c', round)
    expect(leader.reads).toHaveLength(1)
  })

  it('H64: a heartbeat response from an earlier term does not confirm a read', () => {
    const leader = settledLeader({ terms: [4] })
    leader.read()
    const { round } = leader.last('heartbeat')
    leader.receive('b', heartbeatResponse({ term: leader.state.currentTerm - 1, round }))
    expect(leader.reads).toEqual([])
  })

  it('reads that arrive during a heartbeat round share the next round', () => {
    const leader = settledLeader()
    const ids = [leader.read(), leader.read(), leader.read(), leader.read()]
    const [first, ...rest] = leader.take('heartbeat').map(({ message }) => message.round)
    expect(new Set(rest)).toEqual(new Set([first]))
    answer(leader, 'b', first ?? 0)
    answer(leader, 'b', leader.last('heartbeat').round)
    expect(leader.reads.map((read) => read.id)).toEqual(ids)
  })

  it('the next regular heartbeat confirms pending reads if their round was lost', () => {
    const leader = settledLeader()
    leader.read()
    leader.read()
    leader.sent = []
    leader.tick(30)
    answer(leader, 'b', leader.last('heartbeat').round)
    expect(leader.reads).toHaveLength(2)
  })

  // Parity: M linearizable: leader demotes, queries fail
  it('H65: a pending linearizable read fails as retryable when the leader steps down, and late heartbeat responses do not complete the read', () => {
    const leader = settledLeader()
    const id = leader.read()
    const { round } = leader.last('heartbeat')
    const { currentTerm } = leader.state
    leader.receive('c', heartbeat({ term: currentTerm + 1 }))
    expect(leader.reads).toEqual([{ type: 'retry', id }])
    leader.receive('b', heartbeatResponse({ term: currentTerm, round }))
    expect(leader.reads).toHaveLength(1)
  })

  // Parity: M Singleton linearizable query
  it('a sole voter serves a read without a heartbeat round', () => {
    const alone = new SoloCore({ voters: ['a'], learners: ['l'] })
    alone.tick()
    const id = alone.read()
    expect(alone.reads).toEqual([{ type: 'ready', id, readIndex: 1 }])
  })

  // Parity: M linearizable: limit reached is rejected
  it('the leader queues MAX_PENDING_READS reads, and asks further ones to retry', { tags: 'slow' }, () => {
    const leader = settledLeader()
    for (let count = 0; count < MAX_PENDING_READS; count++) leader.read()
    expect(leader.reads).toEqual([])
    const id = leader.read()
    expect(leader.reads).toEqual([{ type: 'retry', id }])
    leader.receive('b', {
      type: 'readIndexRequest',
      term: leader.state.currentTerm,
      boot: 1,
      number: 1,
      byLease: false,
    })
    expect(leader.last('readIndexResponse').readIndex).toBe(-1)
    expect(leader.state.reads).toHaveLength(MAX_PENDING_READS)
  })

  it('H64: a re-elected leader does not confirm a read with a response to a heartbeat that it sent before it restarted', () => {
    // Given: the leader's heartbeat of round 1 to b is delayed.
    const cluster = new CoreCluster({ checkFreshness: false })
    cluster.elect('a')
    cluster.read('a')
    const late = cluster.network.find(both(ofType('heartbeat'), to('b')))?.message
    cluster.drop()
    // The leader restarts, which resets its round numbers, and is re-elected.
    cluster.crash('a')
    cluster.restart('a')
    for (const id of ['b', 'c']) cluster.node(id).clock += 100
    cluster.elect('a')
    // b answers the delayed heartbeat in the new term, and that response is delayed too.
    cluster.node('b').receive('a', late as Message)
    const answered = cluster.network.pop()?.message
    // Meanwhile, c is elected and commits an entry. a is isolated and still believes that it is leader.
    cluster.partition(['a'], ['b', 'c'])
    cluster.node('b').clock += 100
    cluster.elect('c').propose('x')
    cluster.settle()
    expect(cluster.checks.committedIndex).toBeGreaterThan(cluster.node('a').state.commitIndex)
    // The delayed response must not confirm a read on a.
    cluster.read('a')
    cluster.node('a').receive('b', answered as Message)
    expect(cluster.node('a').reads.filter((read) => read.type === 'ready')).toEqual([])
  })
})

describe('a linearizable read on a follower', () => {
  function follower(): SoloCore {
    const node = new SoloCore({ terms: [1], currentTerm: 2 })
    node.receive('b', heartbeat({ term: 2, prevLogIndex: 1, prevLogTerm: 1, leaderCommit: 1 }))
    node.sent = []
    return node
  }

  it('a follower serves a linearizable read by requesting a read index from the leader, tagging the request with its term and restart counter', () => {
    const node = follower()
    const id = node.read()
    expect(node.sent).toEqual([
      { to: 'b', message: { type: 'readIndexRequest', term: 2, boot: 1, number: id, byLease: false } },
    ])
    node.receive('b', { type: 'readIndexResponse', term: 2, boot: 1, number: id, readIndex: 7 })
    expect(node.reads).toEqual([{ type: 'ready', id, readIndex: 7 }])
  })

  it('H66: a follower ignores a read index response that is a duplicate, is for another request, or predates its restart', () => {
    const node = follower()
    const id = node.read()
    const response = { type: 'readIndexResponse', term: 2, boot: 1, number: id, readIndex: 7 } as const
    node.receive('b', { ...response, boot: 0 })
    node.receive('b', { ...response, number: id + 1 })
    expect(node.reads).toEqual([])
    node.receive('b', response)
    node.receive('b', response)
    expect(node.reads).toHaveLength(1)
  })

  it('H65: a follower ignores a read index response from an earlier term', () => {
    const node = follower()
    const id = node.read()
    node.receive('c', heartbeat({ term: 3 }))
    expect(node.reads).toEqual([{ type: 'retry', id }])
    node.receive('b', { type: 'readIndexResponse', term: 2, boot: 1, number: id, readIndex: 7 })
    expect(node.reads).toHaveLength(1)
  })

  it('a follower resends an unanswered read under the same id after 1, 3 and 7 election timeouts, and a late response completes it', () => {
    const node = follower()
    const id = node.read()
    const first = node.last('readIndexRequest')
    const resentAt = []
    for (let now = 10; now <= 1_200; now += 10) {
      node.tick(10)
      node.receive('b', heartbeat({ term: 2, prevLogIndex: 1, prevLogTerm: 1, leaderCommit: 1 }))
      for (const { message } of node.take('readIndexRequest')) resentAt.push([now, message])
    }
    expect(resentAt).toEqual([100, 300, 700].map((now) => [now, first]))
    expect(node.reads).toEqual([])
    node.receive('b', { type: 'readIndexResponse', term: 2, boot: 1, number: id, readIndex: 1 })
    node.receive('b', { type: 'readIndexResponse', term: 2, boot: 1, number: id, readIndex: 1 })
    expect(node.reads).toEqual([{ type: 'ready', id, readIndex: 1 }])
  })

  it('a linearizable read on a follower fails as retryable if the leader does not respond within 15 election timeouts', () => {
    const node = follower()
    const id = node.read()
    for (let now = 0; now < 1_500; now += 10) {
      expect(node.reads).toEqual([])
      node.tick(10)
      node.receive('b', heartbeat({ term: 2, prevLogIndex: 1, prevLogTerm: 1, leaderCommit: 1 }))
    }
    expect(node.reads).toEqual([{ type: 'retry', id }])
    expect(node.state.forwardedReads.size).toBe(0)
  })

  it('a linearizable read on a follower fails as retryable if the node that was asked for a read index is not the leader', () => {
    const node = follower()
    const id = node.read()
    node.receive('b', { type: 'readIndexResponse', term: 2, boot: 1, number: id, readIndex: -1 })
    expect(node.reads).toEqual([{ type: 'retry', id }])
    const notLeading = new SoloCore({ terms: [1] })
    notLeading.receive('b', { type: 'readIndexRequest', term: 1, boot: 3, number: 9, byLease: false })
    expect(notLeading.last('readIndexResponse')).toMatchObject({ boot: 3, number: 9, readIndex: -1 })
  })

  it('a linearizable read fails as retryable on a node that knows of no leader', () => {
    const node = new SoloCore()
    const id = node.read()
    expect(node.reads).toEqual([{ type: 'retry', id }])
  })

  it('a read index covers everything committed before the read, under random delays and elections', async () => {
    const lives = fc.array(fc.tuple(fc.constantFrom('a', 'b', 'c'), fc.nat(3), fc.boolean()), { maxLength: 60 })
    const holds = fc.property(lives, (steps) => {
      const cluster = new CoreCluster()
      cluster.elect('a')
      // The harness checks each read index against what was committed when the read was issued.
      for (const [id, what, flag] of steps) {
        if (what === 0) cluster.read(id)
        else if (what === 1) cluster.leader?.propose('x')
        else if (what === 2 && flag) {
          cluster.advance(200)
          cluster.deliver()
        } else cluster.deliver(() => flag)
        cluster.advance(10)
      }
      cluster.settle()
    })
    await fc.assert(holds, { numRuns: 30 })
  })
})

describe('freshness of a local read', () => {
  it("a follower's staleness is unknown until a heartbeat echoes a timestamp that the follower sent since it last started", () => {
    const node = new SoloCore({ currentTerm: 2 })
    node.tick(50)
    node.receive('b', heartbeat({ term: 2 }))
    expect(freshness(node.state, node.clock)).toBe(Number.POSITIVE_INFINITY)
    node.receive('b', heartbeat({ term: 2, echoMs: 40, echoBoot: 1, quorumAgeMs: 3 }))
    expect(freshness(node.state, node.clock)).toBe(13)
  })

  it('H121: an old heartbeat that arrives after a process pause does not make a follower believe that its data is fresher than it is', () => {
    const node = new SoloCore({ currentTerm: 2 })
    node.tick(50)
    const old = heartbeat({ term: 2, echoMs: 40, echoBoot: 1, quorumAgeMs: 0 })
    node.receive('b', old)
    node.clock += 1_000
    node.receive('b', old)
    expect(freshness(node.state, node.clock)).toBe(1_010)
  })

  it('a restarted follower does not use a heartbeat exchange begun before the restart to estimate how stale its data is', () => {
    const cluster = new CoreCluster({ clocks: { b: 50_000 } })
    cluster.elect('a')
    cluster.run(60)
    const echo = cluster.network.length
    expect(echo).toBe(0)
    expect(freshness(cluster.node('b').state, cluster.node('b').clock)).toBeLessThan(100)
    cluster.crash('b')
    cluster.restart('b')
    cluster.advance(30)
    cluster.deliver(both(ofType('heartbeat'), to('b')))
    expect(freshness(cluster.node('b').state, cluster.node('b').clock)).toBe(Number.POSITIVE_INFINITY)
    cluster.run(90)
    expect(freshness(cluster.node('b').state, cluster.node('b').clock)).toBeLessThan(100)
  })

  it("the staleness of a follower's state becomes known once it has applied everything that the leader had committed", () => {
    const node = new SoloCore({ terms: [1, 1], currentTerm: 1 })
    node.applies = 'later'
    node.tick(50)
    const echo = { echoMs: 45, echoBoot: 1, quorumAgeMs: 0, leaderCommit: 2, prevLogIndex: 2, prevLogTerm: 1 }
    node.receive('b', heartbeat({ term: 1, ...echo }))
    expect(freshness(node.state, node.clock)).toBe(Number.POSITIVE_INFINITY)
    node.tick(10)
    node.apply()
    expect(freshness(node.state, node.clock)).toBe(15)
  })

  it("H63: the staleness of a follower's state is unknown while its leader has committed nothing in the current term", () => {
    // Given: entry 2 is committed and applied on a. b and c have it, but do not know that it is committed.
    const cluster = new CoreCluster({ checkFreshness: false })
    cluster.campaign('a')
    cluster.settle(({ message }) => message.type !== 'heartbeat')
    cluster.node('a').propose('x')
    cluster.settle(({ message }) => message.type !== 'heartbeat')
    cluster.drop()
    expect(cluster.checks.committedIndex).toBe(2)
    expect(cluster.node('c').state.commitIndex).toBe(1)
    // When: b becomes leader but cannot commit its no-op, and c receives several rounds of its heartbeats.
    cluster.crash('a')
    for (const id of ['b', 'c']) cluster.node(id).clock += 100
    cluster.campaign('b')
    cluster.settle(({ message }) => message.type !== 'appendEntries')
    for (let round = 0; round < 3; round++) {
      cluster.node('b').tick(30)
      cluster.node('c').clock += 30
      cluster.settle(({ message }) => message.type !== 'appendEntries')
    }
    // Then: c does not report its state, which lacks entry 2, as fresh.
    const { state, clock } = cluster.node('c')
    expect(state.leaderId).toBe('b')
    expect(freshness(state, clock)).toBe(Number.POSITIVE_INFINITY)
  })

  it('H121: after its machine was suspended, a leader stops telling followers that their data is fresh until it hears from a quorum again', () => {
    const leader = settledLeader({ learners: ['d'] })
    const { currentTerm: term } = leader.state
    const tell = (from: string) => leader.receive(from, heartbeatResponse({ term, sentMs: 500, echoMs: leader.clock }))
    const told = () => leader.take('heartbeat').findLast((sent) => sent.to === 'd')!.message
    tell('d')
    tell('b')
    leader.tick(30)
    expect(told()).toMatchObject({ echoMs: 500, quorumAgeMs: 30 })
    // An hour passes that the monotonic clock doesn't count, and only the learner still responds.
    leader.wallTime += 3_600_000
    tell('d')
    leader.tick(30)
    expect(told().echoMs).toBe(-1)
    tell('b')
    leader.tick(30)
    expect(told()).toMatchObject({ echoMs: 500, quorumAgeMs: 30 })
  })

  it("the staleness of a leader's state is the time since its last confirmed contact with a quorum", () => {
    const leader = settledLeader()
    expect(freshness(leader.state, leader.clock)).toBe(Number.POSITIVE_INFINITY)
    leader.receive('b', heartbeatResponse({ term: leader.state.currentTerm, echoMs: leader.clock - 5 }))
    leader.clock += 7
    expect(freshness(leader.state, leader.clock)).toBe(12)
  })
})

describe('the read index and lastApplied', () => {
  it("H67: a follower reports the leader's read index even if it is ahead of its own lastApplied", () => {
    const node = new SoloCore({ currentTerm: 1 })
    node.receive('b', append({ term: 1, entries: [] }))
    const id = node.read()
    node.receive('b', { type: 'readIndexResponse', term: 1, boot: 1, number: id, readIndex: 5 })
    expect(node.reads).toEqual([{ type: 'ready', id, readIndex: 5 }])
    expect(node.state.lastApplied).toBe(0)
  })
})

describe('a forwarded read', () => {
  it('a linearizable read on a follower is resent if its request to the leader is lost, even while heartbeats keep arriving', () => {
    const cluster = new CoreCluster()
    cluster.elect('a')
    const id = cluster.read('b')
    cluster.drop(ofType('readIndexRequest'))
    cluster.run(150)
    expect(cluster.node('b').reads).toEqual([{ type: 'ready', id, readIndex: 1 }])
  })
})
