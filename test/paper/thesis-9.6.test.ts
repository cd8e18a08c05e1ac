// Thesis §9.6, PreVote: a server asks whether it could win before it raises its term (H9-H12).
import { RULES } from 'helios-raft/core'
import { describe, expect, it } from 'vitest'
import { CoreCluster, diskOf } from '../support/core-cluster.js'
import { heartbeat, preVote, SoloCore } from '../support/solo-core.js'

const grant = (round: number, term = 1) => ({ type: 'preVoteResponse', term, round, voteGranted: true }) as const

describe('thesis §9.6: PreVote', () => {
  it('a pre-candidate sends PreVote for the next term to the other voters, without incrementing its own term', () => {
    const node = new SoloCore({ terms: [1, 2], learners: ['l'] })
    node.timeOut()
    expect(node.state).toMatchObject({ role: 'preCandidate', currentTerm: 2, votedFor: null })
    const asked = node.take('preVote')
    expect(asked.map(({ to }) => to)).toEqual(['b', 'c'])
    expect(asked[0]?.message).toEqual(preVote({ term: 3, round: 1, lastLogIndex: 2, lastLogTerm: 2 }))
  })

  // Parity: O t12_pre_vote
  it('a pre-candidate increments its term only after a majority grants its pre-vote', () => {
    const node = new SoloCore({ voters: ['a', 'b', 'c', 'd', 'e'] })
    node.timeOut()
    node.receive('b', grant(1))
    expect(node.state).toMatchObject({ role: 'preCandidate', currentTerm: 0 })
    node.receive('c', grant(1))
    expect(node.state).toMatchObject({ role: 'candidate', currentTerm: 1 })
  })

  it("H11: a pre-vote request leaves the voter's state unchanged, whether granted or rejected", () => {
    const clocks = { wallTime: 0, wallAheadMs: 0, wallSteadySince: 0 }
    for (const [terms, lastLogTerm] of [
      [[1], 1],
      [[1], 0],
    ] as const) {
      const node = new SoloCore({ terms, currentTerm: 2, votedFor: 'c' })
      node.tick(50)
      const before = structuredClone({ ...node.state, ...clocks })
      node.receive('b', preVote({ term: 3, lastLogIndex: lastLogTerm, lastLogTerm }))
      expect({ ...node.state, ...clocks }).toEqual(before)
      expect(node.last('preVoteResponse').voteGranted).toBe(lastLogTerm === 1)
    }
  })

  it('a voter grants pre-votes to several candidates in the same term', () => {
    const node = new SoloCore({ voters: ['a', 'b', 'c'] })
    node.receive('b', preVote({ term: 1 }))
    node.receive('c', preVote({ term: 1 }))
    expect(node.take('preVoteResponse').map(({ message }) => message.voteGranted)).toEqual([true, true])
  })

  it("a pre-vote is rejected if the candidate's log is outdated or its proposed term is not above the voter's", () => {
    const behind = new SoloCore({ terms: [1, 1], currentTerm: 1 })
    behind.receive('b', preVote({ term: 2, lastLogIndex: 1, lastLogTerm: 1 }))
    expect(behind.last('preVoteResponse')).toMatchObject({ term: 1, voteGranted: false })
    const later = new SoloCore({ currentTerm: 4 })
    later.receive('b', preVote({ term: 4 }))
    expect(later.last('preVoteResponse')).toMatchObject({ term: 4, voteGranted: false })
  })

  // Parity: E PreVoteMigrationCanCompleteElection
  it('H10: a pre-candidate adopts the higher term from a rejection, so that it can win the next election', () => {
    const cluster = new CoreCluster({ disks: { a: diskOf([1, 1], 1), b: diskOf([1], 5) } })
    cluster.crash('c')
    cluster.run(1_000)
    expect(cluster.leader?.id).toBe('a')
    expect(cluster.leader?.state.currentTerm).toBe(6)
  })

  it('H12: a pre-candidate ignores pre-votes granted in an earlier round', () => {
    const node = new SoloCore()
    node.timeOut()
    node.timeOut()
    node.receive('b', grant(1))
    node.receive('c', grant(1))
    expect(node.state.role).toBe('preCandidate')
    node.receive('c', grant(2))
    expect(node.state.role).toBe('candidate')
  })

  it('H4: a candidate does not count granted pre-votes as votes', () => {
    const node = new SoloCore({ voters: ['a', 'b', 'c', 'd', 'e'] })
    node.becomeCandidate(['b', 'c'])
    for (const from of ['b', 'c', 'd', 'e']) node.receive(from, grant(1))
    expect(node.state.role).toBe('candidate')
  })

  it('a pre-candidate that hears from its leader again becomes a follower in the same term', () => {
    const node = new SoloCore({ currentTerm: 3 })
    node.receive('b', heartbeat({ term: 3 }))
    node.timeOut()
    expect(node.state).toMatchObject({ role: 'preCandidate', leaderId: null })
    node.receive('b', heartbeat({ term: 3 }))
    expect(node.state).toMatchObject({ role: 'follower', leaderId: 'b', currentTerm: 3 })
  })

  // Parity: M disruptiveFollowerStartsElection cannot take over from a legitimate leader
  // Parity: H PreVoteAvoidElectionWithPartition; O t12_pre_vote
  it('H9: a node rejoins after a long partition without deposing the leader', () => {
    const cluster = new CoreCluster()
    cluster.elect('a')
    cluster.partition(['a', 'b'], ['c'])
    cluster.run(5_000)
    expect(cluster.node('c').state).toMatchObject({ role: 'preCandidate', currentTerm: 1 })
    cluster.heal()
    cluster.run(500)
    expect(cluster.leader?.state).toMatchObject({ leaderId: 'a', currentTerm: 1 })
    expect(cluster.node('c').state.leaderId).toBe('a')
  })

  // Parity: E PreVoteMigrationWithFreeStuckPreCandidate
  it('H10: a node that rejoins with a higher term triggers an election above that term, and catches up', () => {
    const disks = { a: diskOf([1, 1], 1), b: diskOf([1, 1], 1), c: diskOf([1], 8, 'c') }
    const cluster = new CoreCluster({ disks })
    cluster.crash('c')
    cluster.run(500)
    expect(cluster.leader?.state.currentTerm).toBe(2)
    cluster.restart('c')
    cluster.run(1_000)
    expect(cluster.leader?.state.currentTerm).toBeGreaterThan(8)
    expect(cluster.node('c').log).toEqual(cluster.leader?.log)
  })

  it('isolated pre-candidates never increment their terms', () => {
    const disks = { a: diskOf([1], 2), b: diskOf([1], 2), c: diskOf([1, 2], 2) }
    const cluster = new CoreCluster({ disks })
    cluster.partition(['a'], ['b'], ['c'])
    cluster.run(2_000)
    for (const node of cluster.up) expect(node.state.currentTerm).toBe(2)
  })

  it('PreVote alone lets a node with one broken link depose the leader, unless voters also reject candidates while they hear from a leader', () => {
    const cluster = new CoreCluster({ rules: { ...RULES, isSticky: () => false } })
    cluster.elect('a')
    cluster.cut('a', 'c')
    cluster.run(1_000)
    expect(cluster.leader?.state.currentTerm).toBeGreaterThan(1)
  })
})
