// Who wins an election when peers are up, down or have newer logs, and the resulting state (§5.2, §5.4.1, thesis §9.6).
// PreVote is always on, so a node that cannot win must leave every term unchanged.
import { describe, expect, it } from 'vitest'
import { CoreCluster, diskOf } from '../../support/core-cluster.js'
import { SoloCore } from '../../support/solo-core.js'

const IDS = ['a', 'b', 'c', 'd', 'e', 'f', 'g']

/** A peer of the candidate: up with an empty log like the candidate's, down, or up with a log of these terms. */
type Peer = 'up' | 'down' | readonly number[]

interface ElectionCase {
  readonly peers: readonly Peer[]
  readonly wins: boolean
}

const ELECTION_CASES: readonly ElectionCase[] = [
  { peers: [], wins: true },
  { peers: ['up'], wins: true },
  { peers: ['down'], wins: false },
  { peers: ['up', 'up'], wins: true },
  { peers: ['up', 'down'], wins: true },
  { peers: ['down', 'down'], wins: false },
  { peers: ['up', 'down', 'down'], wins: false },
  { peers: ['up', 'up', 'down'], wins: true },
  { peers: ['up', 'up', 'down', 'down'], wins: true },
  { peers: ['up', 'down', 'down', 'down'], wins: false },
  { peers: [[1], [1]], wins: false },
  { peers: [[1], 'up'], wins: true },
  { peers: [[1], [1], [1, 2], 'up'], wins: false },
  { peers: [[1], [1, 2], 'up', 'up'], wins: true },
]

describe('an election', () => {
  // Parity: E LeaderElection; E LeaderElectionPreVote
  it.each(ELECTION_CASES)(
    'a candidate with an empty log campaigns against peers that are up, down or hold the listed log terms, $peers (expected to win: $wins)',
    ({ peers, wins }) => {
      const logs = peers.map((peer, at) => [IDS[at + 1], diskOf(typeof peer === 'string' ? [] : peer, 2)] as const)
      const disks = Object.fromEntries([['a', diskOf([], 2)], ...logs])
      const cluster = new CoreCluster({ voters: IDS.slice(0, peers.length + 1), disks })
      peers.forEach((peer, at) => {
        if (peer === 'down') cluster.crash(IDS[at + 1] as string)
      })
      cluster.campaign('a')
      cluster.settle()
      expect(cluster.node('a').state).toMatchObject({
        role: wins ? 'leader' : 'preCandidate',
        currentTerm: wins ? 3 : 2,
      })
      // A loser changes no node's term. After a win, every running node follows the winner and adopts its log.
      for (const { state } of cluster.up) expect(state.currentTerm).toBe(wins ? 3 : 2)
      for (const { state, log } of wins ? cluster.up : []) {
        expect(state.leaderId).toBe('a')
        expect(log.map(({ term }) => term)).toEqual([3])
      }
    },
  )

  // Parity: E paper LeaderElectionInOneRoundRPC
  it.each([
    { size: 1, answers: '', role: 'leader' },
    { size: 3, answers: '++', role: 'leader' },
    { size: 3, answers: '+', role: 'leader' },
    { size: 3, answers: '', role: 'candidate' },
    { size: 3, answers: '--', role: 'candidate' },
    { size: 5, answers: '++++', role: 'leader' },
    { size: 5, answers: '+++', role: 'leader' },
    { size: 5, answers: '++--', role: 'leader' },
    { size: 5, answers: '+---', role: 'candidate' },
    { size: 5, answers: '+', role: 'candidate' },
    { size: 5, answers: '----', role: 'candidate' },
    { size: 7, answers: '+++---', role: 'leader' },
    { size: 7, answers: '++----', role: 'candidate' },
  ])(
    'a candidate in a cluster of $size ends up as $role after the vote responses $answers (+ is granted, - is denied)',
    ({ size, answers, role }) => {
      const voters = IDS.slice(0, size)
      const node = new SoloCore({ voters })
      node.becomeCandidate(voters.slice(1))
      ;[...answers].forEach((answer, at) => {
        const voteGranted = answer === '+'
        node.receive(IDS[at + 1] as string, { type: 'requestVoteResponse', term: 1, voteGranted })
      })
      expect(node.state).toMatchObject({ role, currentTerm: 1, votedFor: 'a' })
    },
  )
})

describe('after an election', () => {
  // Parity: C election.change
  it.each([3, 4, 5, 6, 7])(
    'when the leader of %d nodes crashes, the others elect a new leader in a higher term',
    (size) => {
      const cluster = new CoreCluster({ voters: IDS.slice(0, size) })
      cluster.run(1_000)
      const first = cluster.leader
      const firstTerm = first?.state.currentTerm ?? 0
      cluster.crash(first?.id as string)
      cluster.run(1_000)
      expect(cluster.leader?.state.currentTerm).toBeGreaterThan(firstTerm)
      for (const { state } of cluster.up) expect(state.leaderId).toBe(cluster.leader?.id)
    },
  )

  // Parity: C election.changeReviveOutdated
  it.each([3, 5, 7])(
    'a cluster of %d elects a leader when an outdated node restarts just as the second leader crashes',
    (size) => {
      const cluster = new CoreCluster({ voters: IDS.slice(0, size) })
      cluster.run(1_000)
      const outdated = cluster.leader?.id as string
      cluster.crash(outdated)
      cluster.run(1_000)
      cluster.leader?.propose('missed by the node that is away')
      cluster.run(100)
      const second = cluster.leader?.id as string
      cluster.restart(outdated)
      cluster.crash(second)
      // In a cluster of three, the outdated node must vote, but cannot win because it lacks a committed entry.
      cluster.run(2_000)
      expect(cluster.leader).not.toBeNull()
      if (size === 3) expect(cluster.leader?.id).not.toBe(outdated)
      expect(cluster.node(outdated).log).toEqual(cluster.leader?.log)
    },
  )

  // Parity: E NodeWithSmallerTermCanCompleteElection
  it('a node that missed two elections while partitioned can still cast the deciding vote', () => {
    const cluster = new CoreCluster()
    cluster.elect('a')
    cluster.partition(['a', 'b'], ['c'])
    for (const [last, next] of [
      ['a', 'b'],
      ['b', 'a'],
    ] as const) {
      cluster.crash(last)
      cluster.restart(last)
      cluster.elect(next)
    }
    cluster.run(500)
    expect(cluster.node('c').state).toMatchObject({ role: 'preCandidate', currentTerm: 1 })
    expect(cluster.leader?.state).toMatchObject({ leaderId: 'a', currentTerm: 3 })
    cluster.crash('a')
    cluster.heal()
    cluster.run(1_000)
    // b has entries that c lacks, so b wins with c's vote.
    expect(cluster.leader?.id).toBe('b')
    expect(cluster.node('c').state).toMatchObject({ role: 'follower', leaderId: 'b' })
  })
})
