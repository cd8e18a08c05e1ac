// A follower that receives a snapshot: what the core decides about it, and what may happen during the install
// (H54-H59). The driver handles the bytes.
import { type CoreEvent, freshness, type InstallSnapshot, type SnapshotMeta } from 'helios-raft/core'
import { describe, expect, it } from 'vitest'
import { configurationOf } from '../../support/core-cluster.js'
import { installSnapshot } from '../../support/core-node.js'
import { append, appendResponse, entriesOf, heartbeat, requestVote, SoloCore } from '../../support/solo-core.js'

const META: SnapshotMeta = {
  lastIncludedIndex: 5,
  lastIncludedTerm: 2,
  lastIncludedTimestamp: 900,
  configurationIndex: 4,
  configuration: configurationOf(['a', 'b', 'c', 'd']),
}

function chunk(fields: Partial<InstallSnapshot> = {}): InstallSnapshot {
  return installSnapshot({ term: 3, transfer: 1, meta: META, ...fields })
}

/** Creates a follower in term 3 with the log 1:1 2:1 3:1 (index:term), which lacks the snapshot's last entries. */
function follower(terms: readonly number[] = [1, 1, 1]): SoloCore {
  const node = new SoloCore({ terms, currentTerm: 3 })
  node.installs = 'later'
  return node
}

function installing(): SoloCore {
  const node = follower()
  node.receive('b', chunk())
  expect(node.state.installing).toMatchObject({ meta: META, source: { from: 'b', term: 3, transfer: 1 } })
  return node
}

describe('receiving a snapshot', () => {
  it('each snapshot chunk counts as leader contact and resets the election timer', () => {
    const node = follower()
    node.tick(90)
    node.receive('b', chunk({ sizeBytes: 9 }))
    expect(node.state).toMatchObject({ leaderId: 'b', leaderContactAt: 90, role: 'follower' })
    expect(node.state.electionDeadline).toBeGreaterThanOrEqual(190)
  })

  it('a follower rejects a snapshot from a stale leader, and responds with its own term', () => {
    const node = follower()
    node.receive('b', chunk({ term: 2 }))
    expect(node.last('installSnapshotResponse')).toMatchObject({ term: 3, outcome: 'refused' })
    expect(node.state.leaderId).toBeNull()
  })

  // Parity: H InstallSnapshot_InvalidPeers
  it('a follower rejects a snapshot with an invalid configuration, but still accepts the sender as leader', () => {
    const node = follower()
    for (const voters of [[], ['b', 'b']]) {
      node.receive('b', chunk({ meta: { ...META, configuration: configurationOf(voters) } }))
      expect(node.last('installSnapshotResponse')).toMatchObject({ outcome: 'refused' })
    }
    expect(node.state).toMatchObject({ leaderId: 'b', installing: null })
  })

  it('a pre-candidate becomes a follower on a snapshot chunk with a higher term', () => {
    const node = follower()
    node.timeOut()
    const term = node.state.currentTerm
    node.receive('b', chunk({ term: term + 1 }))
    expect(node.state).toMatchObject({ role: 'follower', currentTerm: term + 1, leaderId: 'b' })
  })

  // Parity: E RestoreIgnoreSnapshot
  it("a follower skips a snapshot at or below its commitIndex, and responds 'installed' (H54)", () => {
    const node = follower([1, 1, 1, 2, 2, 3])
    node.receive('b', append({ term: 3, prevLogIndex: 6, prevLogTerm: 3, leaderCommit: 6 }))
    node.receive('b', chunk())
    expect(node.last('installSnapshotResponse')).toMatchObject({ outcome: 'installed', index: 5 })
    expect(node.state.log.lastIndex).toBe(6)
    expect(node.state.installing).toBeNull()
  })

  // Parity: W load refused if log newer
  it("a follower that has a snapshot's last entry commits up to it, and keeps the entries that follow (H54)", () => {
    const node = follower([1, 1, 1, 2, 2, 3])
    node.receive('b', chunk())
    expect(node.last('installSnapshotResponse')).toMatchObject({ outcome: 'installed', index: 5 })
    expect(node.state).toMatchObject({ commitIndex: 5, installing: null })
    expect(node.state.log).toMatchObject({ baseIndex: 0, lastIndex: 6 })
  })

  it('a follower acknowledges a snapshot that its log covers only after those entries are durable', () => {
    const node = follower([])
    node.persistence = 'later'
    node.receive('b', append({ term: 3, prevLogIndex: 0, prevLogTerm: 0, entries: entriesOf(1, 1, 1, 1, 2, 2) }))
    node.receive('b', chunk())
    expect(node.take('installSnapshotResponse')).toEqual([])
    node.persist()
    expect(node.last('installSnapshotResponse')).toMatchObject({ outcome: 'installed', index: 5 })
  })

  it('a follower discards a fully received snapshot if its log has caught up in the meantime', () => {
    const node = follower()
    node.receive('b', append({ term: 3, prevLogIndex: 3, prevLogTerm: 1, entries: entriesOf(4, 2, 2) }))
    const source = { from: 'b', term: 3, addedAt: 0, transfer: 1 }
    const output = node.step({ type: 'snapshotReceived', now: 0, source, meta: META })
    expect(output.snapshotDecision).toBe('discard')
    expect(node.state).toMatchObject({ commitIndex: 5, installing: null })
  })

  it('a node that has started an election does not install a snapshot that it has just finished receiving', () => {
    const node = follower()
    node.timeOut()
    const source = { from: 'b', term: 3, addedAt: 0, transfer: 1 }
    const output = node.step({ type: 'snapshotReceived', now: node.clock, source, meta: META })
    expect(output.snapshotDecision).toBe('keep')
    expect(node.state.installing).toBeNull()
  })

  // Parity: R snapshot_with_min_term
  it('a follower installs a received snapshot even after a leader change, but does not respond to the old leader', () => {
    const node = follower()
    const source = { from: 'b', term: 3, addedAt: 0, transfer: 1 }
    node.receive('c', heartbeat({ term: 4 }))
    expect(node.step({ type: 'snapshotReceived', now: 0, source, meta: META }).snapshotDecision).toBe('install')
    node.sent = []
    node.completeInstall()
    expect(node.state.log).toMatchObject({ baseIndex: 5, lastIndex: 5 })
    expect(node.take('installSnapshotResponse')).toEqual([])
  })
})

describe('during a snapshot install', () => {
  // Parity: C snapshot.ReceiveAppendEntriesWhileInstalling
  it("a follower that is installing a snapshot answers AppendEntries with 'busy' and leaves its log unchanged, but notes that the leader is alive", () => {
    const node = installing()
    node.tick(50)
    const before = structuredClone(node.state.log)
    node.receive('b', append({ term: 3, prevLogIndex: 3, prevLogTerm: 1, entries: entriesOf(4, 2), leaderCommit: 4 }))
    expect(node.last('appendEntriesResponse')).toMatchObject({ outcome: 'busy', index: 3 })
    expect(node.state.log).toEqual(before)
    expect(node.state).toMatchObject({ commitIndex: 0, leaderContactAt: 50 })
  })

  it('a follower that is installing a snapshot acknowledges heartbeats, but does not advance its commitIndex', () => {
    const node = installing()
    node.receive('b', heartbeat({ term: 3, prevLogIndex: 3, prevLogTerm: 1, leaderCommit: 3, round: 7 }))
    expect(node.last('heartbeatResponse')).toMatchObject({ index: 0, round: 7 })
    expect(node.state.commitIndex).toBe(0)
  })

  // Parity: C election.StayFollowerIfInstallingSnapshot
  it('during a snapshot install, a follower does not campaign, even on TimeoutNow', () => {
    const node = installing()
    node.tick(1_000)
    node.receive('b', { type: 'timeoutNow', term: 3 })
    expect(node.state).toMatchObject({ role: 'follower', currentTerm: 3, preVoteRound: 0 })
  })

  it("a follower that is installing a snapshot answers a second snapshot with 'busy', or with 'installed' if its log already has those entries", () => {
    const node = installing()
    node.sent = []
    node.receive('b', chunk({ transfer: 2, meta: { ...META, lastIncludedIndex: 9 } }))
    expect(node.last('installSnapshotResponse')).toMatchObject({ outcome: 'busy', transfer: 2 })
    node.receive('b', chunk({ transfer: 3, meta: { ...META, lastIncludedIndex: 3, lastIncludedTerm: 1 } }))
    expect(node.last('installSnapshotResponse')).toMatchObject({ outcome: 'installed', index: 3 })
    expect(node.state.commitIndex).toBe(0)
  })

  // Parity: E log TermWithUnstableSnapshot; C snapshot.NewTermWhileInstalling
  it('during a snapshot install, a follower adopts a new term and votes based on its current log', () => {
    const node = installing()
    node.tick(200)
    node.receive('c', requestVote({ term: 4, lastLogIndex: 3, lastLogTerm: 1 }))
    expect(node.last('requestVoteResponse')).toMatchObject({ term: 4, voteGranted: true })
    node.completeInstall()
    expect(node.state).toMatchObject({ currentTerm: 4, commitIndex: 5, votedFor: 'c' })
    expect(node.take('installSnapshotResponse')).toEqual([])
  })

  it('during a snapshot install, completing an older local snapshot does not compact the log (H119)', () => {
    const node = follower([1, 1, 1])
    node.receive('b', append({ term: 3, prevLogIndex: 3, prevLogTerm: 1, leaderCommit: 3 }))
    node.receive('b', chunk())
    expect(
      node.step({ type: 'snapshotTaken', now: 0, lastIncludedIndex: 3, compactableIndex: 3 }).compactTo,
    ).toBeUndefined()
    node.completeInstall()
    node.step({ type: 'snapshotTaken', now: 0, lastIncludedIndex: 3, compactableIndex: 3 })
    expect(node.state).toMatchObject({ snapshotIndex: 5, compactableIndex: 5 })
  })

  // Parity: R async_ready_multiple_snapshot; E log StableToWithSnap; C snapshot.InstallDuringEntriesWrite
  it("a log write that started before a snapshot install and completes after it does not advance the follower's last durable index", () => {
    const node = follower([])
    node.persistence = 'later'
    node.receive('b', append({ term: 3, prevLogIndex: 0, prevLogTerm: 0, entries: entriesOf(1, 1, 1) }))
    node.receive('b', chunk())
    const late: CoreEvent = { type: 'persisted', now: 0, hardState: null, index: 2, epoch: node.state.epoch }
    node.completeInstall()
    node.step({ ...late, index: 7 })
    expect(node.state.persistedIndex).toBe(5)
  })
})

describe('after a snapshot install', () => {
  // Parity: E Restore; C snapshot.Install
  it('a snapshot install empties the log, advances all indexes to the snapshot, and notifies the leader', () => {
    const node = installing()
    node.sent = []
    node.completeInstall()
    expect(node.state).toMatchObject({
      commitIndex: 5,
      lastApplied: 5,
      persistedIndex: 5,
      snapshotIndex: 5,
      compactableIndex: 5,
      logTime: 900,
      epoch: 1,
      installing: null,
    })
    expect(node.state.log).toMatchObject({ baseIndex: 5, baseTerm: 2, lastIndex: 5, runs: [] })
    const answer = { outcome: 'installed', index: 5, transfer: 1, term: 3 }
    expect(node.last('installSnapshotResponse')).toMatchObject(answer)
  })

  // Parity: M membership change inside snapshot
  it("an installed snapshot's configuration takes effect at its original log index (H59)", () => {
    const node = installing()
    node.completeInstall()
    expect(node.state.log.configurations).toEqual([{ index: 4, configuration: META.configuration }])
    expect(node.state.quorum.incoming).toEqual(['a', 'b', 'c', 'd'])
  })

  // Parity: E RestoreWithLearner; E RestoreWithVotersOutgoing
  it("an installed snapshot's joint configuration keeps its learners and outgoing voters", () => {
    const node = follower()
    const joint = { ...configurationOf(['a', 'b'], ['d']), votersOutgoing: configurationOf(['b', 'c']).members }
    node.receive('b', chunk({ meta: { ...META, configuration: joint } }))
    node.completeInstall()
    expect(node.state.quorum).toMatchObject({ incoming: ['a', 'b'], outgoing: ['b', 'c'] })
    expect(node.state.log.configurations.at(-1)?.configuration).toEqual(joint)
  })

  // Parity: E RestoreVoterToLearner; E RestoreLearnerPromotion
  it('a voter that an installed snapshot demotes to learner stops starting elections, and a learner that a snapshot promotes can start them', () => {
    const voter = follower()
    voter.receive('b', chunk({ meta: { ...META, configuration: configurationOf(['b', 'c'], ['a']) } }))
    voter.completeInstall()
    voter.tick(1_000)
    expect(voter.state.role).toBe('follower')
    const learner = new SoloCore({ voters: ['b', 'c'], learners: ['a'], currentTerm: 3 })
    learner.receive('b', chunk({ meta: { ...META, configuration: configurationOf(['a', 'b', 'c']) } }))
    learner.timeOut()
    expect(learner.state.role).toBe('preCandidate')
  })

  // Parity: W AE ok when prev == snapshot last; O t33 snapshot deletes conflict logs
  it('a snapshot install discards conflicting entries, and replication continues after the snapshot', () => {
    const node = follower([1, 1, 1, 1, 1, 1])
    node.receive('b', chunk())
    node.completeInstall()
    expect(node.state.log.lastIndex).toBe(5)
    node.receive('b', append({ term: 3, prevLogIndex: 5, prevLogTerm: 2, entries: entriesOf(6, 3) }))
    expect(node.last('appendEntriesResponse')).toMatchObject({ outcome: 'success', index: 6 })
  })

  it('completing a snapshot install resets the election timer', () => {
    const node = installing()
    node.tick(500)
    node.completeInstall()
    expect(node.state.electionDeadline).toBeGreaterThanOrEqual(600)
  })

  // Parity: H SnapshotRestore_PeerChange
  it('a follower restarts from the index and configuration of an installed snapshot', () => {
    const node = installing()
    node.completeInstall()
    node.crash()
    node.start()
    expect(node.state).toMatchObject({ commitIndex: 5, lastApplied: 5, snapshotIndex: 5 })
    expect(node.state.log.configurations).toEqual([{ index: 4, configuration: META.configuration }])
  })

  it("a follower that fails to install a snapshot keeps its log intact, and responds 'refused' to the leader", () => {
    const node = installing()
    node.sent = []
    node.failInstall()
    expect(node.last('installSnapshotResponse')).toMatchObject({ outcome: 'refused', transfer: 1 })
    expect(node.state).toMatchObject({ installing: null, commitIndex: 0 })
    expect(node.state.log.lastIndex).toBe(3)
    node.receive('b', append({ term: 3, prevLogIndex: 3, prevLogTerm: 1, entries: entriesOf(4, 2) }))
    expect(node.last('appendEntriesResponse')).toMatchObject({ outcome: 'success', index: 4 })
  })
})

describe('responses to snapshot chunks', () => {
  it("a follower acknowledges a snapshot chunk only while still in the sender's term", () => {
    const node = follower()
    node.receive('b', chunk({ sizeBytes: 9 }))
    node.failInstall()
    node.sent = []
    const source = { from: 'b', term: 3, addedAt: 0, transfer: 1 }
    node.step({ type: 'snapshotWritten', now: 0, source, outcome: 'continue', offset: 4 })
    expect(node.last('installSnapshotResponse')).toMatchObject({ outcome: 'continue', offset: 4, index: 0 })
    node.receive('c', heartbeat({ term: 4 }))
    node.sent = []
    node.step({ type: 'snapshotWritten', now: 0, source, outcome: 'continue', offset: 8 })
    expect(node.take('installSnapshotResponse')).toEqual([])
  })
})

describe('completing a snapshot transfer', () => {
  it("a follower whose log caught up during a snapshot transfer discards the snapshot and responds 'installed'", () => {
    const node = follower()
    node.receive('b', append({ term: 3, entries: entriesOf(1, 1, 1, 1, 2, 2), leaderCommit: 5 }))
    node.sent = []
    const source = { from: 'b', term: 3, addedAt: 0, transfer: 1 }
    const output = node.step({ type: 'snapshotReceived', now: node.clock, source, meta: META })
    expect(output.snapshotDecision).toBe('discard')
    expect(node.last('installSnapshotResponse')).toMatchObject({ outcome: 'installed', index: 5, transfer: 1 })
  })

  it("a follower can estimate how stale its data is as soon as it installs a snapshot that covers the leader's last announced commit index", () => {
    const node = installing()
    node.clock = 60
    node.receive('b', heartbeat({ term: 3, leaderCommit: 5, echoBoot: 1, echoMs: 40 }))
    expect(freshness(node.state, 60)).toBe(Number.POSITIVE_INFINITY)
    node.completeInstall()
    expect(freshness(node.state, 60)).toBe(20)
  })
})

describe("the leader's handling of InstallSnapshot responses", () => {
  const leading = (): SoloCore => {
    const disk = { hardState: { currentTerm: 3, votedFor: null }, baseIndex: 5, baseTerm: 3, log: [] }
    const leader = new SoloCore({ disk })
    leader.becomeLeader()
    leader.receive('b', appendResponse({ term: 4, index: 5, outcome: 'mismatch' }))
    expect(leader.state.progress.get('b')).toMatchObject({ state: 'snapshot', transfer: 1 })
    return leader
  }
  const answer = { type: 'installSnapshotResponse', term: 4, addedAt: 0, transfer: 1, offset: 0, index: 0 } as const

  it("the leader aborts a snapshot transfer when the follower responds 'refused', but not when it responds 'continue' or 'busy'", () => {
    const leader = leading()
    for (const outcome of ['continue', 'busy'] as const) {
      leader.receive('b', { ...answer, outcome })
      expect(leader.state.progress.get('b')).toMatchObject({ transfer: 1, transferPauseMs: 0 })
    }
    leader.receive('b', { ...answer, outcome: 'refused' })
    expect(leader.state.progress.get('b')).toMatchObject({ transfer: 0, transferPauseMs: 100 })
  })

  it("the leader ignores a follower's claim to have installed a snapshot past the end of the leader's log, but accepts a claim at the last index", () => {
    const leader = leading()
    leader.receive('b', { ...answer, outcome: 'installed', index: 7 })
    expect(leader.state.progress.get('b')?.matchIndex).toBe(0)
    leader.receive('b', { ...answer, outcome: 'installed', index: 6 })
    expect(leader.state.progress.get('b')?.matchIndex).toBe(6)
  })
})
