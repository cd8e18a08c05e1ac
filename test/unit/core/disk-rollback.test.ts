// H131: one disk is rolled back. Tests whole clusters of cores first, then each of the three rules on a single core.
import { describe, expect, it } from 'vitest'
import { type Repair, RULES } from 'helios-raft/core'
import { CoreCluster, diskOf, type Match } from '../../support/core-cluster.js'
import { bytes } from '../../support/core-node.js'
import {
  append,
  appendResponse,
  entriesOf,
  heartbeat,
  heartbeatResponse,
  preVote,
  requestVote,
  SoloCore,
} from '../../support/solo-core.js'

const noEntriesToC: Match = ({ to, message }) => to !== 'c' || message.type !== 'appendEntries'

/** Commits entry 2 on a and b, while c only learns the commit index. Then crashes b and rolls back its disk. */
function afterRollback(rules = RULES): { cluster: CoreCluster; repairs: Repair[] } {
  const cluster = new CoreCluster({ checkFreshness: false, rules })
  const repairs: Repair[] = []
  cluster.onOutput = (_, output) => repairs.push(...(output.repairs ?? []))
  cluster.elect('a')
  const older = structuredClone(cluster.node('b').durable)
  cluster.node('a').propose('acknowledged')
  cluster.settle(noEntriesToC)
  cluster.advance(30)
  cluster.settle(noEntriesToC)
  cluster.drop()
  cluster.crash('b')
  cluster.node('b').durable = older
  return { cluster, repairs }
}

describe('a cluster with one rolled-back disk', () => {
  function cutOffLeader(cluster: CoreCluster): void {
    cluster.partition(['a'], ['b', 'c'])
    cluster.restart('b')
    cluster.run(600)
  }

  it('after a disk rollback, no leader is elected until the only node that still has an acknowledged write is reachable again', () => {
    const { cluster } = afterRollback()
    cutOffLeader(cluster)
    expect(cluster.up.map(({ state }) => state.currentTerm)).toEqual([1, 1, 1])
    expect(cluster.node('c').state).toMatchObject({ knownCommitIndex: 2, knownCommitFrom: 'a', leaderId: null })
    cluster.heal()
    cluster.run(2_000)
    expect(cluster.up.map(({ state }) => state.commitIndex)).toEqual([3, 3, 3])
    cluster.checks.checkNothingLost()
  })

  it("with the election safeguard against disk rollbacks disabled as a control, rolling back one node's disk violates leader completeness", () => {
    const { cluster } = afterRollback({ ...RULES, holdsKnownCommit: () => true })
    expect(() => cutOffLeader(cluster)).toThrow('leader completeness')
  })

  it('the leader resends the entries that a follower lost in a disk rollback, and the two commit new entries while the third node is down', () => {
    const { cluster, repairs } = afterRollback()
    cluster.crash('c')
    cluster.restart('b')
    cluster.node('a').propose('afterwards')
    cluster.run(60)
    expect(cluster.node('a').state).toMatchObject({ role: 'leader', currentTerm: 1, commitIndex: 3 })
    expect(repairs).toEqual([
      { peer: 'b', firstIndex: 2, lastIndex: 2, isRepaired: false },
      { peer: 'b', firstIndex: 2, lastIndex: 2, isRepaired: true },
    ])
    cluster.checks.checkNothingLost()
  })
})

describe('a node that knows of a committed entry that it lacks', () => {
  /**
   * Creates a node with two entries of term 1, which has heard that the leader of term 2 committed its own entry at
   * index 5.
   */
  function told(options: { terms?: number[]; voters?: string[]; learners?: string[] } = {}): SoloCore {
    const node = new SoloCore({ terms: [1, 1], ...options })
    node.receive('b', heartbeat({ term: 2, leaderCommit: 5, echoMs: 0 }))
    return node
  }

  it.each([
    { lastLogIndex: 4, lastLogTerm: 2, voteGranted: false },
    { lastLogIndex: 9, lastLogTerm: 1, voteGranted: false },
    { lastLogIndex: 5, lastLogTerm: 2, voteGranted: true },
    { lastLogIndex: 6, lastLogTerm: 3, voteGranted: true },
  ])(
    'a voter that knows index 5 of term 2 is committed replies voteGranted=$voteGranted to a candidate whose log ends at index $lastLogIndex, term $lastLogTerm',
    ({ voteGranted, ...log }) => {
      const node = told()
      node.timeOut()
      node.receive('c', preVote({ term: 4, ...log }))
      expect(node.last('preVoteResponse').voteGranted).toBe(voteGranted)
      node.receive('c', requestVote({ term: 4, ...log }))
      expect(node.last('requestVoteResponse').voteGranted).toBe(voteGranted)
    },
  )

  it('a voter grants its vote to a candidate whose log reaches the known commit index in an older term, if the last leader committed nothing in its own term', () => {
    const node = new SoloCore({ terms: [1] })
    node.receive('b', heartbeat({ term: 2, leaderCommit: 2, echoMs: -1 }))
    node.timeOut()
    node.receive('c', requestVote({ term: 3, lastLogIndex: 2, lastLogTerm: 1 }))
    expect(node.last('requestVoteResponse').voteGranted).toBe(true)
  })

  it('a follower remembers the highest commit index announced to it, even in an AppendEntries that it rejects, but not from a stale leader', () => {
    const node = new SoloCore({ terms: [1] })
    node.receive('b', append({ term: 2, prevLogIndex: 7, prevLogTerm: 2, leaderCommit: 6 }))
    node.receive('b', heartbeat({ term: 2, leaderCommit: 4 }))
    node.receive('c', heartbeat({ term: 1, leaderCommit: 9, echoMs: 0 }))
    expect(node.state).toMatchObject({ knownCommitIndex: 6, knownCommitFrom: 'b', knownCommitTerm: 0 })
  })

  it("a voter that saw a committed entry's term in prevLogTerm rejects a candidate whose log ends in an earlier term", () => {
    const node = new SoloCore({ terms: [1, 1] })
    node.receive('b', append({ term: 3, prevLogIndex: 5, prevLogTerm: 2, leaderCommit: 5 }))
    node.timeOut()
    node.receive('c', requestVote({ term: 4, lastLogIndex: 9, lastLogTerm: 1 }))
    expect(node.last('requestVoteResponse').voteGranted).toBe(false)
  })

  it.each([
    { what: 'too short', terms: [1, 2] },
    { what: 'long but too outdated', terms: [1, 1, 1, 1, 1, 1] },
  ])(
    'a node whose log is $what to contain an entry known to be committed never becomes a candidate, even on TimeoutNow',
    ({ terms }) => {
      const node = told({ terms })
      node.receive('b', { type: 'timeoutNow', term: 2 })
      node.becomeCandidate()
      expect(node.state).toMatchObject({ role: 'preCandidate', currentTerm: 2 })
    },
  )

  it('a node that knows it lacks a committed entry does not elect itself, even as the only voter of an outdated configuration', () => {
    const node = new SoloCore({ voters: ['a'], learners: ['b'], terms: [1] })
    node.receive('b', heartbeat({ term: 2, leaderCommit: 5 }))
    expect(node.deadline).toBeGreaterThan(node.clock)
    node.timeOut()
    expect(node.state).toMatchObject({ role: 'preCandidate', currentTerm: 2 })
  })

  it('a node that knew it lacked committed entries can be elected as soon as it has received them', () => {
    const node = told()
    node.receive('b', append({ term: 2, prevLogIndex: 2, prevLogTerm: 1, entries: entriesOf(3, 2, 2, 2) }))
    node.becomeLeader()
    expect(node.state.currentTerm).toBe(3)
  })
})

describe('a leader whose peer denies entries that it acknowledged', () => {
  /** Creates the leader of term 2 among five voters, with entries up to 4. Only b has acknowledged them. */
  function leaderOfFive(): SoloCore {
    const leader = new SoloCore({ voters: ['a', 'b', 'c', 'd', 'e'], terms: [1, 1, 1] })
    leader.becomeLeader()
    leader.step({ type: 'peerStatus', now: leader.clock, peer: 'b', status: 'up', storeId: 'first' })
    leader.acknowledge('b', 4)
    leader.sent = []
    return leader
  }
  const sessionOf = (leader: SoloCore): number => leader.state.progress.get('b')!.session
  const deny = (leader: SoloCore, addedAt = sessionOf(leader)): void =>
    void leader.receive('b', heartbeatResponse({ term: 2, addedAt, index: -1 }))
  const refuse = (leader: SoloCore, index: number, hintIndex: number): void => {
    const verdict = { outcome: 'mismatch', index, hintIndex, hintTerm: 1 } as const
    leader.receive('b', appendResponse({ term: 2, addedAt: sessionOf(leader), ...verdict }))
  }

  it('when a peer reports that it lacks an entry it acknowledged, the leader discards that acknowledgement and its duplicates', () => {
    const leader = leaderOfFive()
    deny(leader)
    leader.acknowledge('b', 4, { addedAt: 0 })
    leader.acknowledge('c', 4)
    expect(leader.state.commitIndex).toBe(0)
    leader.acknowledge('b', 4, { addedAt: sessionOf(leader) })
    expect(leader.state.commitIndex).toBe(4)
  })

  it('when a follower reports that an entry it had acknowledged is missing, the leader immediately probes its log and records the lost range', () => {
    const leader = leaderOfFive()
    deny(leader)
    expect(leader.last('appendEntries')).toMatchObject({ addedAt: 2 ** 52 + 1, prevLogIndex: 4, entries: [] })
    expect(leader.state.progress.get('b')?.lostEntries).toBeNull()
    refuse(leader, 4, 1)
    expect(leader.last('appendEntries')).toMatchObject({ prevLogIndex: 1 })
    leader.acknowledge('b', 3, { addedAt: sessionOf(leader) })
    expect(leader.state.progress.get('b')?.lostEntries).toEqual({ firstIndex: 2, lastIndex: 4, isRepaired: false })
    leader.acknowledge('b', 4, { addedAt: sessionOf(leader) })
    expect(leader.state.progress.get('b')?.lostEntries).toEqual({ firstIndex: 2, lastIndex: 4, isRepaired: true })
  })

  it('the leader records no data loss if a follower reports a missing entry and rejects a probe without a hint, but then acknowledges all its entries', () => {
    const leader = leaderOfFive()
    deny(leader)
    refuse(leader, 0, 0)
    leader.acknowledge('b', 4, { addedAt: sessionOf(leader) })
    expect(leader.state.progress.get('b')).toMatchObject({ matchIndex: 4, deniedIndex: 0, lostEntries: null })
  })

  it('the leader records no data loss if a follower reports acknowledged entries as missing but turns out to have all of them', () => {
    const leader = leaderOfFive()
    leader.propose('5')
    deny(leader)
    leader.acknowledge('b', 5, { addedAt: sessionOf(leader), outcome: 'mismatch', hintIndex: 4, hintTerm: 2 })
    expect(leader.state.progress.get('b')?.lostEntries).toBeNull()
  })

  it('the leader records a data loss if a follower that reported acknowledged entries as missing turns out to have only some of them', () => {
    const leader = leaderOfFive()
    deny(leader)
    leader.acknowledge('b', 2, { addedAt: sessionOf(leader) })
    refuse(leader, 4, 2)
    expect(leader.state.progress.get('b')?.lostEntries).toEqual({ firstIndex: 3, lastIndex: 4, isRepaired: false })
  })

  it('the leader restarts replication to a follower once per loss of acknowledged entries, ignoring duplicate reports of the same loss', () => {
    const leader = leaderOfFive()
    deny(leader)
    deny(leader)
    leader.acknowledge('b', 4, { addedAt: sessionOf(leader) })
    deny(leader, 0)
    expect(leader.state.progress.get('b')).toMatchObject({ session: 2 ** 52 + 1, matchIndex: 4 })
    deny(leader)
    expect(leader.state.progress.get('b')).toMatchObject({ session: 2 ** 52 + 2, matchIndex: 0 })
  })

  describe("after compaction beyond the peer's matchIndex", () => {
    function compacted(): SoloCore {
      const leader = leaderOfFive()
      leader.propose('5', '6')
      for (const peer of ['c', 'd']) leader.acknowledge(peer, 6)
      const upTo = { lastIncludedIndex: 6, compactableIndex: 6, expendableIndex: 6 }
      leader.step({ type: 'snapshotTaken', now: leader.clock, ...upTo })
      leader.step({ type: 'peerStatus', now: leader.clock, peer: 'b', status: 'up', storeId: 'first' })
      leader.receive('b', heartbeatResponse({ term: 2 }))
      expect(leader.state.progress.get('b')).toMatchObject({ state: 'snapshot', transfer: 1 })
      return leader
    }

    it("the leader detects a peer's lost entries even after compacting them, and restarts the snapshot transfer to that peer", () => {
      const leader = compacted()
      refuse(leader, 6, 1)
      const lostEntries = { firstIndex: 2, lastIndex: 4, isRepaired: false }
      expect(leader.state.progress.get('b')).toMatchObject({ session: 2 ** 52 + 1, transfer: 2, lostEntries })
    })

    it("while sending a snapshot to a follower, the leader ignores that follower's reports of missing entries", () => {
      const leader = compacted()
      deny(leader)
      expect(leader.state.progress.get('b')).toMatchObject({ session: 0, matchIndex: 4 })
    })

    it.each([
      { what: 'that may predate the acknowledgement', index: 4, hintIndex: 1 },
      { what: 'from a peer that only lags', index: 6, hintIndex: 4 },
    ])(
      'the leader does not conclude that a peer lost entries from an AppendEntries rejection $what',
      ({ index, hintIndex }) => {
        const leader = compacted()
        refuse(leader, index, hintIndex)
        expect(leader.state.progress.get('b')).toMatchObject({ session: 0, transfer: 1, lostEntries: null })
      },
    )
  })

  it('the leader does not resend lost entries to a peer whose store id changed, because its disk was wiped (H19)', () => {
    const leader = leaderOfFive()
    leader.step({ type: 'peerStatus', now: leader.clock, peer: 'b', status: 'up', storeId: 'second' })
    deny(leader)
    expect(leader.state.progress.get('b')).toMatchObject({ session: 0, matchIndex: 4 })
  })

  it('when a follower that was rolled back reuses a proposal number, the leader does not reply with the cached response to the earlier proposal', () => {
    const leader = leaderOfFive()
    const forward = (command: string): void => {
      const request = { type: 'proposeRequest', term: 2, boot: 1, number: 1, entryType: 'command' } as const
      leader.receive('b', { ...request, commands: [bytes(command)] })
    }
    forward('forgotten')
    expect(leader.last('proposeResponse').firstIndex).toBe(5)
    deny(leader)
    refuse(leader, 4, 1)
    forward('another')
    expect(leader.take('proposeResponse')).toEqual([])
  })
})

describe('a node that has heard from the leader of a term', () => {
  it("a node that has heard from a term's leader votes for no other node in that term, even after a restart", () => {
    const node = new SoloCore({ disk: diskOf([1]) })
    node.receive('b', heartbeat({ term: 2 }))
    node.crash()
    node.start()
    node.receive('c', requestVote({ term: 2, lastLogIndex: 1, lastLogTerm: 1 }))
    expect(node.last('requestVoteResponse').voteGranted).toBe(false)
  })

  it("a node keeps its vote for the losing candidate when it hears from the term's leader", () => {
    const node = new SoloCore({ currentTerm: 2, votedFor: 'c' })
    node.receive('b', heartbeat({ term: 2 }))
    expect(node.durable.hardState).toEqual({ currentTerm: 2, votedFor: 'c' })
  })

  it('a follower that persists its current leader as votedFor responds to heartbeats without waiting for that disk write', () => {
    const node = new SoloCore({ currentTerm: 2 })
    node.persistence = 'later'
    node.receive('b', heartbeat({ term: 2 }))
    expect(node.take('heartbeatResponse')).toHaveLength(1)
    node.persist()
    expect(node.durable.hardState).toEqual({ currentTerm: 2, votedFor: 'b' })
  })
})
