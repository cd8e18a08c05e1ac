// Thesis §4.2.3 and §6.2: a node with a live leader does not vote to replace it, and a leader that loses contact with a
// quorum steps down (H9, H13-H16, H105).
import { RULES } from 'helios-raft/core'
import { describe, expect, it } from 'vitest'
import { CoreCluster } from '../support/core-cluster.js'
import { heartbeat, heartbeatResponse, preVote, requestVote, SoloCore } from '../support/solo-core.js'

describe('thesis §4.2.3: stickiness', () => {
  // Parity: W recv_requestvote_ignore_if_master_is_fresh; H VotingGrant_WhenLeaderAvailable
  // Parity: E LeaderSupersedingWithCheckQuorum
  it('a follower ignores RequestVote and its term within the minimum election timeout after a heartbeat', () => {
    const node = new SoloCore({ currentTerm: 1 })
    node.receive('b', heartbeat({ term: 1 }))
    node.sent = []
    node.clock += 99
    node.receive('c', requestVote({ term: 9 }))
    expect(node.state.currentTerm).toBe(1)
    expect(node.sent).toEqual([])
    node.clock += 1
    node.receive('c', requestVote({ term: 9 }))
    expect(node.state).toMatchObject({ currentTerm: 9, votedFor: 'c' })
  })

  // Parity: E PreVoteWithCheckQuorum; H VotingGrant_WhenLeaderAvailable; H PreVote_ShouldRejectNonLeader
  it('a follower rejects pre-votes within the minimum election timeout after a heartbeat, and grants them later', () => {
    const node = new SoloCore({ currentTerm: 1 })
    node.receive('b', heartbeat({ term: 1 }))
    node.clock += 99
    node.receive('c', preVote({ term: 2 }))
    expect(node.last('preVoteResponse').voteGranted).toBe(false)
    node.clock += 1
    node.receive('c', preVote({ term: 2 }))
    expect(node.last('preVoteResponse').voteGranted).toBe(true)
  })

  it('a leader ignores RequestVote and rejects pre-votes, even with a higher term', () => {
    const node = new SoloCore()
    node.becomeLeader()
    node.receive('b', requestVote({ term: 9, lastLogIndex: 9, lastLogTerm: 8 }))
    node.receive('b', preVote({ term: 9, lastLogIndex: 9, lastLogTerm: 8 }))
    expect(node.state).toMatchObject({ role: 'leader', currentTerm: 1 })
    expect(node.last('preVoteResponse').voteGranted).toBe(false)
  })

  it('a heartbeat from an earlier term does not make a follower reject pre-votes', () => {
    const node = new SoloCore({ currentTerm: 2 })
    node.receive('b', heartbeat({ term: 1 }))
    node.receive('c', preVote({ term: 3 }))
    expect(node.last('preVoteResponse').voteGranted).toBe(true)
  })

  it('a restarted voter knows no leader, and grants a pre-vote immediately', () => {
    const node = new SoloCore({ currentTerm: 1 })
    node.receive('b', heartbeat({ term: 1 }))
    node.crash()
    node.start()
    node.receive('c', preVote({ term: 2 }))
    expect(node.last('preVoteResponse').voteGranted).toBe(true)
  })
})

describe('thesis §6.2: CheckQuorum', () => {
  // Parity: E LeaderStepdownWhenQuorumActive; E data checkquorum
  it('a leader stays in office while a quorum of voters responds, and steps down when only learners and a minority of voters respond', () => {
    const node = new SoloCore({ voters: ['a', 'b', 'c', 'd', 'e'], learners: ['l'] })
    node.becomeLeader(['b', 'c', 'd', 'e'])
    const hear = (...ids: string[]) => {
      for (const id of ids) node.receive(id, heartbeatResponse({ term: 1 }))
    }
    for (let round = 0; round < 5; round++) {
      node.tick(80)
      hear('b', 'c')
    }
    expect(node.state.role).toBe('leader')
    node.tick(80)
    hear('b', 'l')
    node.tick(20)
    expect(node.state.role).toBe('follower')
  })

  it('a leader that stepped down stops sending messages and resets its election timer', () => {
    const node = new SoloCore()
    node.becomeLeader()
    node.tick(100)
    node.sent = []
    expect(node.state.electionDeadline).toBeGreaterThanOrEqual(node.clock + 100)
    node.tick(60)
    expect(node.sent).toEqual([])
  })

  it('H13: the cluster keeps a stable leader when one link permanently works in one direction only', () => {
    for (const [from, to] of [
      ['a', 'b'],
      ['b', 'a'],
    ] as const) {
      const cluster = new CoreCluster()
      cluster.elect('a')
      cluster.cut(from, to)
      cluster.run(2_000)
      const term = cluster.leader?.state.currentTerm ?? 0
      expect(term).toBeGreaterThan(0)
      cluster.run(3_000)
      expect(cluster.leader?.state.currentTerm, `${from} to ${to} cut`).toBe(term)
    }
  })

  // Parity: O t14_one_way_isolation
  it('H13: a leader that can send but not receive steps down', () => {
    const cluster = new CoreCluster()
    cluster.elect('a')
    cluster.cut('b', 'a')
    cluster.cut('c', 'a')
    cluster.run(1_000)
    expect(cluster.leader?.id).not.toBe('a')
    expect(cluster.node('a').state.role).not.toBe('leader')
  })

  // Parity: O t14_one_way_isolation
  it('H13: a leader that can receive but not send is replaced, and follows the new leader', () => {
    const cluster = new CoreCluster()
    cluster.elect('a')
    cluster.cut('a', 'b')
    cluster.cut('a', 'c')
    cluster.run(1_000)
    expect(cluster.leader?.id).not.toBe('a')
    expect(cluster.node('a').state).toMatchObject({ role: 'follower', leaderId: cluster.leader?.id })
  })

  it('H14: the cluster keeps a stable leader in partial-partition, ring and bridge topologies', () => {
    const ids = ['a', 'b', 'c', 'd', 'e']
    const joined = {
      partial: (x: number, y: number) => !(x === 0 && y === 2) && !(x === 2 && y === 0),
      ring: (x: number, y: number) => [1, 4].includes((x - y + 5) % 5),
      bridge: (x: number, y: number) => x === 2 || y === 2 || x < 2 === y < 2,
    }
    for (const [name, isJoined] of Object.entries(joined)) {
      const cluster = new CoreCluster({ voters: ids })
      cluster.run(1_000)
      ids.forEach((from, x) => {
        ids.forEach((to, y) => {
          if (x !== y && !isJoined(x, y)) cluster.cut(from, to)
        })
      })
      cluster.run(3_000)
      const leader = cluster.leader?.id
      expect(leader, name).toBeDefined()
      cluster.run(5_000)
      expect(cluster.leader?.id, name).toBe(leader)
    }
  })
})

describe('event loop stalls', () => {
  it('H16, H105: after a stall longer than the election timeout, a follower resets its timer instead of campaigning', () => {
    const node = new SoloCore({ currentTerm: 1 })
    node.receive('b', heartbeat({ term: 1 }))
    node.clock += 3_000
    node.step({ type: 'tick', now: node.clock })
    expect(node.state).toMatchObject({ role: 'follower', currentTerm: 1 })
    expect(node.state.electionDeadline).toBeGreaterThanOrEqual(node.clock + 100)
  })

  it('a follower still campaigns on time if its clock ticks are up to one election timeout apart, as such a gap is not treated as a process pause', () => {
    const node = new SoloCore({ currentTerm: 1, seed: 3 })
    node.clock = node.state.electionDeadline
    while (node.clock - node.state.now > 100) node.step({ type: 'tick', now: node.state.now + 100 })
    node.step({ type: 'tick', now: node.clock })
    expect(node.state.role).toBe('preCandidate')
  })

  it('after its process was paused, a leader waits one more election timeout to hear from a quorum before stepping down', () => {
    const node = new SoloCore()
    node.becomeLeader()
    node.clock += 3_000
    node.step({ type: 'tick', now: node.clock })
    expect(node.state.role).toBe('leader')
    node.tick(100)
    expect(node.state.role).toBe('follower')
  })

  it('the core fails an assertion if its clock goes backwards', () => {
    const node = new SoloCore()
    node.tick(50)
    expect(() => node.step({ type: 'tick', now: 49 })).toThrow(/clock never goes back/)
  })
})

describe('connection reset by the leader', () => {
  it("followers elect a new leader before the election timeout when the crashed leader's connections reset", () => {
    const cluster = new CoreCluster()
    cluster.elect('a')
    cluster.run(60)
    cluster.crash('a')
    for (const id of ['b', 'c']) cluster.node(id).peerStatus('a', 'reset')
    cluster.run(50)
    expect(cluster.leader?.id).toMatch(/[bc]/)
  })

  // Parity: E data forget_leader
  it('a follower grants a pre-vote immediately after its leader resets the connection', () => {
    const node = new SoloCore({ currentTerm: 1 })
    node.receive('b', heartbeat({ term: 1 }))
    node.peerStatus('b', 'reset')
    node.receive('c', preVote({ term: 2 }))
    expect(node.last('preVoteResponse').voteGranted).toBe(true)
  })

  it('a connection reset on one follower does not depose a leader that the others still hear', () => {
    const cluster = new CoreCluster()
    cluster.elect('a')
    cluster.run(60)
    cluster.node('b').peerStatus('a', 'reset')
    cluster.run(500)
    expect(cluster.leader?.state).toMatchObject({ leaderId: 'a', currentTerm: 1 })
  })

  it("a follower's state is unchanged when a non-leader resets its connection, or when the follower itself closes its connection to the leader", () => {
    const node = new SoloCore({ currentTerm: 1 })
    node.receive('b', heartbeat({ term: 1 }))
    const before = structuredClone(node.state)
    node.peerStatus('c', 'reset')
    node.peerStatus('b', 'closed')
    node.peerStatus('b', 'up')
    expect(node.state).toEqual(before)
  })

  it('if voters do not reject candidates while they hear from a leader (leader stickiness), one connection reset deposes a healthy leader', () => {
    const cluster = new CoreCluster({ rules: { ...RULES, isSticky: () => false } })
    cluster.elect('a')
    cluster.node('b').peerStatus('a', 'reset')
    cluster.run(20)
    expect(cluster.leader?.state.currentTerm).toBeGreaterThan(1)
  })
})
