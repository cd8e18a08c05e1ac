// Tests when a follower's ReadIndex request counts toward the quorum that confirms the leader (H19, H62, H63, H121).
import type { Configuration } from 'helios-raft/core'
import { describe, expect, it } from 'vitest'
import { CoreCluster, ofType } from '../../support/core-cluster.js'
import { heartbeatResponse, SoloCore, type SoloOptions } from '../../support/solo-core.js'

/** Creates a leader whose no-op is committed and known to all peers. */
function settledLeader(options: SoloOptions = {}): SoloCore {
  const leader = new SoloCore(options)
  leader.becomeLeader()
  for (const peer of leader.state.progress.keys()) leader.acknowledge(peer, leader.state.log.lastIndex)
  leader.sent = []
  return leader
}

/** Delivers a request, and returns the read indexes with which the leader responds in that step. */
function ask(leader: SoloCore, from: string, term = leader.state.currentTerm): number[] {
  leader.sent = []
  leader.receive(from, { type: 'readIndexRequest', term, boot: 1, number: 7, byLease: false })
  return leader.sent.flatMap(({ message }) => (message.type === 'readIndexResponse' ? [message.readIndex] : []))
}

function connect(leader: SoloCore, peer: string, storeId: string): void {
  leader.step({ type: 'peerStatus', now: leader.clock, peer, status: 'up', storeId })
}

describe("a follower's ReadIndex request", () => {
  it('with three voters, a linearizable read on a follower takes only two messages', () => {
    const cluster = new CoreCluster({ learners: ['d'] })
    cluster.elect('a')
    const types: string[] = []
    cluster.onDeliver = ({ message }) => void types.push(message.type)
    const id = cluster.read('b')
    cluster.settle()
    expect(cluster.node('b').reads).toEqual([{ type: 'ready', id, readIndex: 1 }])
    expect(types).toEqual(['readIndexRequest', 'readIndexResponse'])
  })

  it('the leader refuses a ReadIndex request from an earlier term', () => {
    expect(ask(settledLeader({ terms: [4] }), 'b', 4)).toEqual([-1])
  })

  it.each([
    ['a learner', { learners: ['d'] }, ['b', 'c']],
    ['one of five voters', { voters: ['a', 'b', 'c', 'd', 'e'], learners: ['f'] }, ['b', 'c', 'd', 'e']],
  ])(
    'H62: a ReadIndex request from %s waits for a heartbeat round, which goes to the voters only',
    (_, options, voters) => {
      const leader = settledLeader(options)
      expect(ask(leader, 'd')).toEqual([])
      expect(leader.take('heartbeat').map(({ to }) => to)).toEqual(voters)
      for (const from of ['b', 'c']) leader.receive(from, heartbeatResponse({ term: 1, round: leader.state.readRound }))
      expect(leader.last('readIndexResponse').readIndex).toBe(1)
    },
  )

  it('H41: in a joint configuration, a ReadIndex request skips the heartbeat round only if its sender and the leader are a majority of both halves', () => {
    const leader = settledLeader()
    leader.state.quorum = { incoming: ['a', 'b', 'd'], outgoing: ['a', 'b', 'c'] }
    expect(['b', 'c', 'd'].map((from) => ask(leader, from))).toEqual([[1], [], []])
  })

  it('H63: the leader answers no ReadIndex request until an entry of its own term is committed', () => {
    const leader = new SoloCore({ terms: [1, 1] })
    leader.becomeLeader()
    expect(ask(leader, 'b')).toEqual([])
    leader.acknowledge('c', 3)
    expect(ask(leader, 'b')).toEqual([3])
  })

  it("H19: a ReadIndex request counts toward the quorum only if its sender's store id matches the one in the configuration", () => {
    const leader = settledLeader()
    const { index, configuration: held } = leader.state.log.configurations.pop()!
    const configuration: Configuration = { ...held, members: held.members.map((each) => ({ ...each, storeId: 'own' })) }
    leader.state.log.configurations.push({ index, configuration })
    expect(ask(leader, 'b')).toEqual([])
    connect(leader, 'b', 'other')
    expect(ask(leader, 'b')).toEqual([])
    connect(leader, 'b', 'own')
    expect(ask(leader, 'b')).toEqual([1])
  })

  it("H121: one follower's ReadIndex request doesn't confirm the leader's other pending reads", () => {
    const leader = settledLeader({ learners: ['d'] })
    leader.read()
    ask(leader, 'd')
    expect(ask(leader, 'b')).toEqual([1])
    expect(leader.reads).toEqual([])
    expect(leader.state.reads).toHaveLength(2)
  })

  it.each(['b', 'd'])(
    'the leader immediately sends node %s the commit index that its read needs, even while commit announcements are delayed',
    (id) => {
      const cluster = new CoreCluster({ learners: ['d'] })
      cluster.elect('a')
      cluster.node('a').propose(...'0123456789')
      cluster.settle(ofType('appendEntries', 'appendEntriesResponse'))
      expect(cluster.node(id).state.commitIndex).toBe(1)
      cluster.read(id)
      cluster.settle()
      expect(cluster.node(id).reads).toMatchObject([{ type: 'ready', readIndex: 11 }])
      expect(cluster.node(id).state.commitIndex).toBe(11)
    },
  )
})
