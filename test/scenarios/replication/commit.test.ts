// Commit rules (§5.3, §5.4.2): how the leader counts replicas in clusters of every size, what a follower may treat as
// committed, and what happens across leader changes.
import type { Term } from 'helios-raft/core'
import { describe, expect, it } from 'vitest'
import { text } from '../../support/core-node.js'
import { CoreCluster, ofType, to } from '../../support/core-cluster.js'
import { append, entriesOf, heartbeat, SoloCore } from '../../support/solo-core.js'

const VOTERS = ['a', 'b', 'c', 'd', 'e', 'f', 'g']

/** Returns the commands that a node has applied. */
const applied = (cluster: CoreCluster, id: string): string[] => {
  const { log, state } = cluster.node(id)
  const done = log.slice(0, state.lastApplied).filter((entry) => entry.type === 'command')
  return done.map((entry) => text(entry.data))
}

describe('a cluster', () => {
  // Parity: E LogReplication
  it('every node applies the same commands, from both before and after a leader change', () => {
    const cluster = new CoreCluster()
    cluster.elect('a').propose('x')
    cluster.run(30)
    for (const id of ['a', 'b', 'c']) expect(applied(cluster, id), id).toEqual(['x'])
    cluster.crash('a')
    cluster.pass(100)
    cluster.elect('b').propose('y')
    cluster.restart('a')
    cluster.run(60)
    for (const id of ['a', 'b', 'c']) expect(applied(cluster, id), id).toEqual(['x', 'y'])
  })

  // Parity: E SingleNodeCommit
  it('a single voter commits an entry exactly when it is durable on its own disk', () => {
    const alone = new SoloCore({ voters: ['a'] })
    alone.persistence = 'later'
    alone.tick()
    alone.persist()
    alone.propose('x')
    alone.propose('y')
    expect(alone.state).toMatchObject({ role: 'leader', commitIndex: 1 })
    alone.persist(1)
    expect(alone.state.commitIndex).toBe(2)
    alone.persist(1)
    expect(alone.state).toMatchObject({ commitIndex: 3, lastApplied: 3 })
  })
})

describe("the leader's commitIndex", () => {
  /**
   * Each voter's durable index (leader first), the terms in the log, and the index that the leader of `term` may
   * commit.
   */
  const table: readonly { match: number[]; terms: Term[]; term: Term; commits: number }[] = [
    // One voter.
    { match: [1], terms: [1], term: 1, commits: 1 },
    { match: [1], terms: [1], term: 2, commits: 0 },
    { match: [2], terms: [1, 2], term: 2, commits: 2 },
    { match: [1], terms: [2], term: 2, commits: 1 },
    // Three voters: a quorum is two.
    { match: [2, 1, 1], terms: [1, 1], term: 1, commits: 1 },
    { match: [2, 1, 1], terms: [1, 1], term: 2, commits: 0 },
    { match: [2, 1, 2], terms: [1, 2], term: 2, commits: 2 },
    { match: [2, 1, 2], terms: [1, 1], term: 2, commits: 0 },
    { match: [2, 0, 0], terms: [2, 2], term: 2, commits: 0 },
    // Four voters: a quorum is three.
    { match: [2, 1, 1, 1], terms: [1, 1], term: 1, commits: 1 },
    { match: [2, 1, 1, 2], terms: [1, 1], term: 1, commits: 1 },
    { match: [2, 1, 1, 2], terms: [1, 1], term: 2, commits: 0 },
    { match: [2, 1, 2, 2], terms: [1, 2], term: 2, commits: 2 },
    { match: [2, 1, 2, 2], terms: [1, 1], term: 2, commits: 0 },
    { match: [2, 2, 0, 0], terms: [2, 2], term: 2, commits: 0 },
    // Five voters: a quorum is three. Six or seven voters: four.
    { match: [3, 3, 2, 1, 0], terms: [2, 2, 2], term: 2, commits: 2 },
    { match: [3, 3, 3, 0, 0], terms: [1, 1, 2], term: 2, commits: 3 },
    { match: [3, 3, 0, 0, 0], terms: [2, 2, 2], term: 2, commits: 0 },
    { match: [3, 3, 3, 0, 0, 0], terms: [2, 2, 2], term: 2, commits: 0 },
    { match: [3, 3, 3, 1, 0, 0], terms: [2, 2, 2], term: 2, commits: 1 },
    { match: [3, 3, 3, 3, 0, 0, 0], terms: [1, 2, 2], term: 2, commits: 3 },
  ]

  // Parity: E Commit; E paper LeaderOnlyCommitsLogFromCurrentTerm
  it.each(table)(
    "a leader in term $term with log terms $terms advances commitIndex to $commits when the voters' matchIndex values are $match",
    ({ match, terms, term, commits }) => {
      // Build a leader of `term` with that log. Its no-op serves as the first entry of `term`, or else stays
      // unacknowledged.
      const before = terms.filter((of) => of < term)
      const leader = new SoloCore({ voters: VOTERS.slice(0, match.length), terms: before, currentTerm: term - 1 })
      leader.persistence = 'later'
      if (match.length === 1) leader.tick()
      else leader.timeOut()
      elect(leader, match.length)
      expect(leader.state).toMatchObject({ role: 'leader', currentTerm: term })
      const own = terms.filter((of) => of === term).length
      for (let count = 1; count < own; count++) leader.propose(`${count}`)
      const [mine = 0, ...others] = match
      while (leader.state.persistedIndex < mine && leader.persist(1) > 0);
      expect(leader.state.persistedIndex).toBe(mine)
      others.forEach((index, at) => {
        if (index > 0) leader.acknowledge(VOTERS[at + 1] as string, index)
      })
      expect(leader.state.commitIndex).toBe(commits)
    },
  )

  // Parity: E paper LeaderAcknowledgeCommit n=1; E paper LeaderAcknowledgeCommit n=3
  // Parity: E paper LeaderAcknowledgeCommit n=5; M quorum of even groups
  it.each([
    [1, []],
    [2, ['b']],
    [3, ['b']],
    [4, ['b', 'c']],
    [5, ['b', 'c']],
    [6, ['b', 'c', 'd']],
    [7, ['b', 'c', 'd']],
  ])('in a cluster of %i, an entry commits exactly when the followers %j have all acknowledged it', (size, needed) => {
    const cluster = new CoreCluster({ voters: VOTERS.slice(0, size) })
    const leader = cluster.elect('a')
    cluster.run(30)
    leader.propose('x')
    expect(leader.state.commitIndex).toBe(size === 1 ? 2 : 1)
    for (const id of needed) {
      expect(leader.state.commitIndex).toBe(1)
      cluster.deliver(to(id))
      cluster.deliver(to('a'))
    }
    expect(leader.state.commitIndex).toBe(2)
  })

  // Parity: E CommitWithoutNewTermEntry; E paper LeaderCommitPrecedingEntries
  it('a leader commits entries from earlier terms only together with an entry of its own term', () => {
    for (const earlier of [[1], [1, 1], [1, 2, 3], [3, 3]] as const) {
      const leader = new SoloCore({ terms: earlier, currentTerm: 3 })
      leader.becomeLeader()
      leader.acknowledge('b', earlier.length)
      leader.acknowledge('c', earlier.length)
      expect(leader.state.commitIndex, `${earlier.join()} on all`).toBe(0)
      leader.acknowledge('b', earlier.length + 1)
      expect(leader.state).toMatchObject({ commitIndex: earlier.length + 1, lastApplied: earlier.length + 1 })
    }
  })

  // Parity: E CannotCommitWithoutNewTermEntry
  it("a new leader's commitIndex does not advance until its no-op reaches a majority", () => {
    // Given: of five nodes, only a and b have entries 2..4 of term 1. Then b becomes leader, and its no-op is delayed.
    const cluster = new CoreCluster({ voters: VOTERS.slice(0, 5), appendEntries: 1, inflightMessages: 1 })
    cluster.elect('a')
    cluster.partition(['a', 'b'], ['c', 'd', 'e'])
    for (const command of ['x', 'y', 'z']) cluster.node('a').propose(command)
    cluster.settle()
    expect(cluster.node('a').state.commitIndex).toBe(1)
    cluster.heal()
    cluster.crash('a')
    cluster.pass(100)
    cluster.campaign('b')
    // When: all entries of term 1 are delivered, but none of term 2, except in probes that will be rejected.
    cluster.settle(({ to: receiver, message }) => {
      if (message.type !== 'appendEntries' || !message.entries.some(({ term }) => term === 2)) return true
      return cluster.node(receiver).entry(message.prevLogIndex) === undefined
    })
    for (const id of ['c', 'd', 'e']) expect(cluster.node(id).log.map(({ term }) => term)).toEqual([1, 1, 1, 1])
    expect(cluster.node('b').state).toMatchObject({ role: 'leader', currentTerm: 2, commitIndex: 1 })
    expect(cluster.node('b').state.log.lastIndex).toBe(5)
    // Then: once the no-op is delivered, all entries commit together.
    cluster.run(60)
    expect(cluster.node('b').state.commitIndex).toBe(5)
    for (const id of ['b', 'c', 'd', 'e']) expect(applied(cluster, id), id).toEqual(['x', 'y', 'z'])
  })

  // Parity: E log CommitTo
  it("a stale acknowledgement does not lower the leader's commitIndex", () => {
    const leader = new SoloCore()
    leader.becomeLeader()
    leader.acknowledge('b', 1)
    for (const command of ['x', 'y']) leader.propose(command)
    leader.acknowledge('b', 3)
    leader.acknowledge('b', 1)
    leader.acknowledge('c', 1)
    expect(leader.state.commitIndex).toBe(3)
  })
})

describe("a follower's commitIndex", () => {
  // Parity: E paper FollowerCommitEntry; E log CommitTo
  it.each([
    { entries: ['x'], leaderCommit: 1, applies: 1 },
    { entries: ['x', 'y'], leaderCommit: 2, applies: 2 },
    { entries: ['x', 'y'], leaderCommit: 1, applies: 1 },
    { entries: ['x'], leaderCommit: 7, applies: 1 },
    { entries: ['x', 'y', 'z'], leaderCommit: 0, applies: 0 },
  ])(
    'a follower that receives the entries $entries with leaderCommit $leaderCommit commits and applies up to index $applies',
    ({ entries, leaderCommit, applies }) => {
      const node = new SoloCore({ currentTerm: 1 })
      const message = append({ term: 1, entries: entriesOf(1, ...entries.map(() => 1)), leaderCommit })
      node.receive('b', message)
      expect(node.state).toMatchObject({ commitIndex: applies, lastApplied: applies })
    },
  )

  it('a follower takes leaderCommit from a heartbeat, an empty AppendEntries or one with entries', () => {
    for (const message of [
      heartbeat({ term: 1, prevLogIndex: 2, prevLogTerm: 1, leaderCommit: 2 }),
      append({ term: 1, prevLogIndex: 2, prevLogTerm: 1, leaderCommit: 2 }),
      append({ term: 1, prevLogIndex: 2, prevLogTerm: 1, entries: entriesOf(3, 1), leaderCommit: 2 }),
    ]) {
      const node = new SoloCore({ terms: [1, 1], currentTerm: 1 })
      node.receive('b', message)
      expect(node.state.commitIndex, JSON.stringify(message)).toBe(2)
    }
  })
})

describe('commit and durability', () => {
  it('an entry commits only after the follower that completes the majority has made it durable', () => {
    const cluster = new CoreCluster()
    cluster.elect('a')
    cluster.node('b').persistence = 'later'
    cluster.crash('c')
    cluster.node('a').propose('x')
    cluster.settle()
    expect(cluster.node('a').state.commitIndex).toBe(1)
    cluster.node('b').persist()
    expect(cluster.network.filter(ofType('appendEntriesResponse'))).toHaveLength(1)
    cluster.settle()
    expect(cluster.node('a').state.commitIndex).toBe(2)
  })
})

/** Grants the node the pre-votes and votes that it needs, and completes the write of its own vote. */
function elect(leader: SoloCore, size: number): void {
  const others = VOTERS.slice(1, size)
  for (const from of others) {
    if (leader.state.role !== 'preCandidate') break
    const { currentTerm, preVoteRound: round } = leader.state
    leader.receive(from, { type: 'preVoteResponse', term: currentTerm + 1, round, voteGranted: true })
  }
  leader.persist(1)
  for (const from of others) {
    if (leader.state.role !== 'candidate') break
    leader.receive(from, { type: 'requestVoteResponse', term: leader.state.currentTerm, voteGranted: true })
  }
}
