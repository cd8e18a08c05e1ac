// Membership details that the paper leaves to the implementer: which changes are valid, and how a change is forwarded
// to the leader and answered.
import { RaftCore } from 'helios-raft/core'
import { describe, expect, it } from 'vitest'
import { ABANDONED_TIMEOUTS } from '../../../src/core/membership.js'
import { CoreCluster, ofType, type Packet, to } from '../../support/core-cluster.js'
import type { SimulatedNode } from '../../support/core-node.js'

describe('validating a membership change', () => {
  // Parity: M last voter not removable
  it('the leader rejects invalid changes, such as removing the last voter or promoting a non-member', () => {
    const cluster = new CoreCluster({ voters: ['a'], learners: ['b'] })
    const leader = cluster.elect('a')
    for (const [type, id] of [
      ['remove', 'a'],
      ['demote', 'a'],
      ['promote', 'x'],
      ['demote', 'x'],
      ['add', 'a?'],
    ] as const) {
      leader.change(type, [id])
      expect(leader.changes.at(-1), `${type} ${id}`).toMatchObject({ type: 'refused', reason: 'invalid' })
    }
  })

  it('H124: the leader rejects a membership change whose configuration entry could exceed the entry size limit, and still accepts later changes', () => {
    const cluster = new CoreCluster({ voters: ['a', 'b', 'c'], joiners: ['d', 'e'], entryBytes: 400 })
    const leader = cluster.elect('a')
    leader.change('add', ['d'])
    cluster.settle()
    expect(leader.voters).toBe('abcd/')
    leader.change('add', ['e'])
    const problem = expect.stringMatching(/may take 4\d\d bytes, and some members may accept no more than 400: shorten/)
    expect(leader.changes.at(-1)).toMatchObject({ type: 'refused', reason: 'invalid', problem })
    leader.change('remove', ['d'])
    cluster.settle()
    expect(leader.changes.at(-1)).toMatchObject({ type: 'done' })
    expect(leader.voters).toBe('abc/')
  })

  it('the leader rejects a change that would leave no reachable quorum, unless it is forced', () => {
    const cluster = new CoreCluster({ voters: ['a', 'b', 'c'] })
    const leader = cluster.elect('a')
    cluster.crash('c')
    cluster.run(200)
    const id = leader.change('remove', ['b'])
    expect(leader.changes).toEqual([{ type: 'ended', id, reason: 'noQuorum', member: '' }])
    leader.change('remove', ['b'], true)
    expect(leader.voters).toBe('ac/')
  })

  // Parity: E ProposeAddDuplicateNode; E confchange simple_idempotency; H RemoveUnknownPeer
  it('a no-op membership change completes immediately and appends no entry', () => {
    const cluster = new CoreCluster({ voters: ['a', 'b', 'c'], learners: ['d'] })
    const leader = cluster.elect('a')
    for (const [type, id] of [
      ['add', 'b'],
      ['add', 'd?'],
      ['promote', 'b'],
      ['demote', 'd'],
      ['remove', 'x'],
    ] as const) {
      leader.change(type, [id])
      expect(leader.changes.at(-1), `${type} ${id}`).toMatchObject({ type: 'done', index: 0 })
    }
    expect(leader.state.log.lastIndex).toBe(1)
  })
})

describe('a removed member', () => {
  it('a member that is re-added before it learns of its removal starts again at matchIndex 0', () => {
    const cluster = new CoreCluster({ voters: ['a', 'b', 'c'] })
    const leader = cluster.elect('a')
    cluster.settle()
    expect(leader.state.progress.get('c')).toMatchObject({ matchIndex: 1, addedAt: 0 })
    cluster.crash('c')
    leader.change('remove', ['c'])
    cluster.settle()
    expect(leader.state.progress.has('c')).toBe(true)
    leader.change('add', ['c'])
    expect(leader.state.progress.get('c')).toMatchObject({ matchIndex: 0, addedAt: 3 })
  })
})

describe('a membership change requested on a follower', () => {
  it('a forwarded membership change is applied once, even if the request is duplicated', () => {
    const cluster = new CoreCluster({ voters: ['a', 'b', 'c'], joiners: ['d'] })
    const leader = cluster.elect('a')
    const asking = cluster.node('b')
    const id = asking.change('add', ['d'])
    const [request] = cluster.network.filter(ofType('membershipRequest'))
    if (request === undefined) throw new Error('it asked')
    cluster.duplicate(request)
    cluster.run(300)
    expect(asking.changes.at(-1)).toMatchObject({ type: 'done', id })
    expect(leader.voters).toBe('abcd/')
    const { lastIndex } = leader.state.log
    // A duplicate that arrives after the member was removed must not add it again.
    leader.change('remove', ['d'])
    cluster.settle()
    cluster.duplicate(request)
    cluster.settle()
    expect(leader.voters).toBe('abc/')
    expect(leader.state.log.lastIndex).toBe(lastIndex + 1)
  })

  it('a leader accepts join requests from 300 short-lived nodes in a row, while remembering the requests of at most 256 nodes', {
    tags: 'slow',
  }, () => {
    const cluster = new CoreCluster({ voters: ['a'] })
    const leader = cluster.elect('a')
    const { currentTerm: term } = leader.state
    for (let number = 1; number <= 300; number++) {
      const member = { id: `p${number}`, address: 'p:1', suffrage: 'learner' } as const
      const request = { type: 'membershipRequest', term, boot: 1, number, force: false } as const
      leader.receive(member.id, { ...request, change: { type: 'add', members: [member] } })
      expect(leader.state.progress.has(member.id), member.id).toBe(true)
      leader.change('remove', [member.id])
    }
    expect(leader.state.changeOrigins.size).toBeLessThanOrEqual(256)
  })

  it('a follower resends a membership request that was lost', () => {
    const cluster = new CoreCluster({ voters: ['a', 'b', 'c'] })
    cluster.elect('a')
    const asking = cluster.node('b')
    const id = asking.change('remove', ['c'])
    cluster.drop(ofType('membershipRequest'))
    cluster.run(150)
    expect(asking.changes).toMatchObject([{ type: 'done', id }])
  })

  it('a membership change that a follower forwarded fails as retryable when the leader changes', () => {
    const cluster = new CoreCluster({ voters: ['a', 'b', 'c'] })
    cluster.elect('a')
    const asking = cluster.node('b')
    const id = asking.change('remove', ['c'])
    cluster.crash('a')
    cluster.network = []
    cluster.run(500)
    expect(asking.changes).toEqual([{ type: 'retry', id }])
  })

  it('when a follower cancels its request to add a voter, the leader aborts the membership change while the new node is still catching up', () => {
    const cluster = new CoreCluster({ voters: ['a', 'b', 'c'], joiners: ['d'] })
    const leader = cluster.elect('a')
    cluster.crash('d')
    const asking = cluster.node('b')
    const id = asking.change('add', ['d'])
    cluster.settle()
    expect(leader.state.change).toMatchObject({ phase: 'catchingUp' })
    asking.cancelChange(id)
    cluster.settle()
    expect(leader.state.change).toBeNull()
    expect(leader.voters).toBe('abc/')
  })
})

describe('a leader whose only other member is removed', () => {
  it('a leader serves pending and later reads after removing its only other voter', () => {
    const cluster = new CoreCluster({ voters: ['a', 'b'] })
    const leader = cluster.elect('a')
    const first = leader.read()
    cluster.crash('b')
    leader.change('remove', ['b'])
    cluster.run(100)
    const second = leader.read()
    expect(leader.voters).toBe('a/')
    expect(leader.reads.map(({ type, id }) => ({ type, id }))).toEqual([
      { type: 'ready', id: first },
      { type: 'ready', id: second },
    ])
  })

  it('the leader ignores a membership request that arrives after its cancellation', () => {
    const cluster = new CoreCluster({ voters: ['a', 'b', 'c'] })
    const leader = cluster.elect('a')
    const asking = cluster.node('b')
    const id = asking.change('remove', ['c'])
    const isRequest = ofType('membershipRequest')
    const [request] = cluster.network.filter(isRequest)
    if (request === undefined) throw new Error('it asked')
    cluster.drop(isRequest)
    asking.cancelChange(id)
    cluster.settle()
    cluster.duplicate(request)
    cluster.settle()
    expect(leader.voters).toBe('abc/')
    // A new request is not affected by the cancellation.
    asking.change('remove', ['c'])
    cluster.settle()
    expect(leader.voters).toBe('ab/')
  })
})

describe('a leader that removes itself', () => {
  it("a removed leader transfers leadership without first appending a member's store id, which its successor records", () => {
    const cluster = new CoreCluster({ voters: ['a', 'b', 'c'] })
    const leader = cluster.node('a')
    const storeIdsAt = (node: SimulatedNode): readonly (string | undefined)[] | undefined =>
      node.state.log.configurations.at(-1)?.configuration.members.map(({ storeId }) => storeId)
    for (const id of ['a', 'b']) cluster.node(id).peerStatus('c', 'up', 'store of c')

    // c has acknowledged nothing when the forced removal is appended, so that configuration lacks its store id.
    cluster.campaign('a')
    cluster.settle(to('a', 'b'))
    const id = leader.change('remove', ['a'], true)
    cluster.settle(to('a', 'b'))
    const removalIndex = leader.state.log.lastIndex
    expect([leader.voters, storeIdsAt(leader)]).toEqual(['bc/', [undefined, undefined]])

    // c's acknowledgements commit the removal, and show the leader which store c has.
    cluster.settle(to('a', 'c'))
    expect(leader.state.commitIndex).toBe(removalIndex)
    expect(leader.state.log.lastIndex).toBe(removalIndex)
    expect(leader.changes.at(-1)).toMatchObject({ type: 'done', id })
    expect(leader.state.role).toBe('follower')

    // The successor is elected without waiting for an election timeout.
    cluster.settle()
    expect(cluster.leader?.id).toBe('b')
    expect(storeIdsAt(cluster.node('b'))).toEqual([undefined, 'store of c'])
  })
})

describe('H19: a wiped and re-added member', () => {
  /** Starts node a on the log's first configuration, which lists it as the only voter with its old store id. */
  const start = (storeId: string): RaftCore => {
    const initialMember = { id: 'a', address: 'a', suffrage: 'voter', storeId: 'old' } as const
    const configuration = { index: 1, configuration: { members: [initialMember], votersOutgoing: [] } }
    const hardState = { currentTerm: 12, votedFor: null }
    const log = { firstIndex: 2, lastIndex: 1, previousTerm: 1, termRuns: [], logTime: 0, configuration }
    const limits = { maxClockDriftRatio: 0.1, appendEntries: 8, inflightMessages: 8 }
    const options = { id: 'a', electionTimeoutMs: 100, heartbeatIntervalMs: 20, seed: 1, boot: 1, storeId, ...limits }
    return new RaftCore(options, { hardState, ...log }, 0)
  }

  it.each([
    ['old', 'candidate'],
    ['new', 'follower'],
  ])(
    "the only voter of a cluster starts an election only if its data store's id matches the id in the configuration (store id: %s)",
    (storeId, role) => {
      const core = start(storeId)
      core.step({ type: 'tick', now: 1_000 })
      expect(core.state.role).toBe(role)
    },
  )
})

describe('a membership change whose requester is gone', () => {
  const TIMEOUT_MS = 100
  const isAcknowledged = ({ from, message }: Packet): boolean =>
    from === 'd' && message.type === 'appendEntriesResponse' && message.outcome === 'success'

  /** Advances time while d stays responsive but never catches up. */
  function runWithoutCatchingUp(cluster: CoreCluster, ms: number): void {
    for (let passed = 0; passed < ms; passed += 10) {
      cluster.advance(10)
      cluster.settle((packet) => !isAcknowledged(packet))
      cluster.drop(isAcknowledged)
    }
  }

  /** Runs until d has caught up and the configuration that makes it a voter is appended, but not committed. */
  function runUntilVoting(cluster: CoreCluster, leader: SimulatedNode): void {
    while (leader.state.change !== null && leader.state.change.phase !== 'voting') {
      const [packet] = cluster.network
      if (packet === undefined) cluster.advance(10)
      else cluster.deliverPacket(packet)
    }
    expect(leader.state.change).toMatchObject({ phase: 'voting', origin: 'b' })
  }

  function start(): { cluster: CoreCluster; leader: SimulatedNode; asking: SimulatedNode; id: number } {
    const cluster = new CoreCluster({ voters: ['a', 'b', 'c'], joiners: ['d'] })
    const leader = cluster.elect('a')
    const asking = cluster.node('b')
    const id = asking.change('add', ['d'])
    runWithoutCatchingUp(cluster, 100)
    expect(leader.state.change).toMatchObject({ phase: 'catchingUp', origin: 'b', id })
    return { cluster, leader, asking, id }
  }

  it('the leader abandons a membership change when the requesting node has long been silent, and then accepts another one', () => {
    const { cluster, leader } = start()
    cluster.crash('b')
    runWithoutCatchingUp(cluster, (ABANDONED_TIMEOUTS - 2) * TIMEOUT_MS)
    leader.change('promote', ['d'])
    expect(leader.changes).toMatchObject([{ type: 'refused', reason: 'pending' }])
    runWithoutCatchingUp(cluster, 2 * TIMEOUT_MS)
    expect(leader.state.change).toBeNull()
    leader.change('remove', ['d'])
    cluster.run(100)
    expect(leader.changes.at(-1)).toMatchObject({ type: 'done' })
    expect(leader.state.log.configurations.at(-1)?.configuration.members.map(({ id }) => id)).toEqual(['a', 'b', 'c'])
  })

  it('the leader never abandons a slow membership change while the node that requested it is still waiting for the result', () => {
    const { cluster, leader, asking, id } = start()
    runWithoutCatchingUp(cluster, 5 * ABANDONED_TIMEOUTS * TIMEOUT_MS)
    expect(leader.state.change).toMatchObject({ phase: 'catchingUp', origin: 'b', id })
    cluster.run(300)
    expect(asking.changes.at(-1)).toMatchObject({ type: 'done', id })
    expect(leader.voters).toBe('abcd/')
  })

  it('after a pause of its own process, the leader does not abandon a membership change as if the requester had gone silent', () => {
    const { leader, id } = start()
    leader.clock += (ABANDONED_TIMEOUTS + 1) * TIMEOUT_MS
    leader.tick()
    expect(leader.state.change).toMatchObject({ id })
  })

  it('if a follower is cut off from the leader after requesting a membership change, the leader abandons the change and the request fails as retryable', () => {
    const { cluster, leader, asking, id } = start()
    cluster.cut('b', 'a')
    runWithoutCatchingUp(cluster, (ABANDONED_TIMEOUTS + 1) * TIMEOUT_MS)
    expect(leader.state.change).toBeNull()
    expect(asking.changes.at(-1)).toEqual({ type: 'retry', id })
  })

  it('a membership change that is already in the log completes even if the node that requested it has crashed', () => {
    const { cluster, leader } = start()
    runUntilVoting(cluster, leader)
    const isAnswer = ofType('appendEntriesResponse')
    cluster.crash('b')
    for (let passed = 0; passed < 2 * ABANDONED_TIMEOUTS * TIMEOUT_MS; passed += 10) {
      cluster.drop(isAnswer)
      cluster.settle((packet) => !isAnswer(packet))
      cluster.drop(isAnswer)
      cluster.advance(10)
    }
    expect(leader.state.change).toMatchObject({ phase: 'voting', origin: 'b' })
    cluster.run(200)
    expect(leader.voters).toBe('abcd/')
    expect(leader.state.change).toBeNull()
  })

  it("a restarted follower's new membership change immediately replaces the unfinished change that it requested before the restart", () => {
    const { cluster, leader } = start()
    cluster.crash('b')
    cluster.restart('b')
    runWithoutCatchingUp(cluster, TIMEOUT_MS)
    const asking = cluster.node('b')
    const id = asking.change('demote', ['c'])
    cluster.run(100)
    expect(asking.changes.at(-1)).toMatchObject({ type: 'done', id })
    expect(leader.voters).toBe('ab/')
  })

  it('a restarted node that reuses a request number does not get the result of its membership change from before the restart', () => {
    const { cluster, leader, id: number } = start()
    runUntilVoting(cluster, leader)
    const isAnswer = ofType('appendEntriesResponse')
    cluster.drop(isAnswer)
    const { currentTerm: term } = leader.state
    const member = { id: 'c', address: 'c', suffrage: 'learner' } as const
    const change = { type: 'remove', members: [member] } as const
    const request = { type: 'membershipRequest', term, boot: 2, number, change, force: false } as const
    leader.receive('b', request)
    cluster.run(200)
    expect(leader.voters).toBe('abcd/')
    // The response was lost, so the node repeats its request.
    cluster.network = []
    leader.receive('b', request)
    const [answer] = cluster.network.filter(ofType('membershipResponse'))
    expect(answer?.message).toMatchObject({ boot: 2, number, outcome: 'pending' })
  })

  it('removing a learner that is still catching up cancels its promotion, while other membership changes are rejected', () => {
    const { cluster, leader, asking, id } = start()
    leader.change('remove', ['c'])
    leader.change('promote', ['d'])
    expect(leader.changes).toMatchObject([
      { type: 'refused', reason: 'pending' },
      { type: 'refused', reason: 'pending' },
    ])
    const removal = leader.change('remove', ['d'])
    cluster.run(100)
    expect(asking.changes.at(-1)).toEqual({ type: 'ended', id, reason: 'cancelled', member: 'd' })
    expect(leader.changes.at(-1)).toMatchObject({ type: 'done', id: removal })
    expect(leader.state.log.configurations.at(-1)?.configuration.members.map((member) => member.id)).toEqual([
      'a',
      'b',
      'c',
    ])
  })

  it('replacing the member list is rejected, and does not cancel the promotion of a learner that the new list omits', () => {
    const { leader, id } = start()
    leader.change('set', ['a', 'b', 'c'])
    expect(leader.changes).toMatchObject([{ type: 'refused', reason: 'pending' }])
    expect(leader.state.change).toMatchObject({ id, origin: 'b' })
  })

  it('removing a learner is rejected, and does not cancel its promotion, once that promotion is in the log', () => {
    const { cluster, leader } = start()
    runUntilVoting(cluster, leader)
    leader.change('remove', ['d'])
    expect(leader.changes.at(-1)).toMatchObject({ type: 'refused', reason: 'pending' })
  })
})
