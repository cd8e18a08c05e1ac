// A leader with a peer that needs a snapshot: when a transfer starts, when it is abandoned, and how replication resumes
// (H57, H58).
import type { InstallSnapshotResponse, Output } from 'helios-raft/core'
import { describe, expect, it } from 'vitest'
import { appendResponse, heartbeatResponse, SoloCore } from '../../support/solo-core.js'

const BASE = { hardState: { currentTerm: 3, votedFor: null }, baseIndex: 5, baseTerm: 3, log: [] } as const
const BEHIND = appendResponse({ term: 4, outcome: 'mismatch', index: 5, hintIndex: 2, hintTerm: 2 })

/** Creates the leader of term 4, whose log is compacted through index 5. Its no-op is at index 6. */
function leader(): SoloCore {
  const node = new SoloCore({ disk: BASE })
  node.becomeLeader()
  node.sent = []
  return node
}

function answer(fields: Partial<InstallSnapshotResponse>): InstallSnapshotResponse {
  const base = { type: 'installSnapshotResponse', term: 4, addedAt: 0, transfer: 1 } as const
  return { ...base, outcome: 'continue', offset: 0, index: 0, ...fields }
}

function receiveHeartbeatResponse(node: SoloCore, from: string, boot = 1): Output {
  return node.receive(from, heartbeatResponse({ term: 4, sentMs: node.clock, boot }))
}

/** Makes b refuse the snapshot transfer in progress. */
function refuse(node: SoloCore): void {
  const { transfer } = node.state.progress.get('b')!
  expect(transfer).toBeGreaterThan(0)
  node.receive('b', answer({ outcome: 'refused', transfer }))
}

/** Fails the transfer, and keeps all peers responsive until the next one starts. Returns the wait in ms. */
function failAndWait(node: SoloCore, stepMs = 10, boot = 1): number {
  refuse(node)
  const failedAt = node.clock
  while (node.state.progress.get('b')?.transfer === 0) {
    node.tick(stepMs)
    receiveHeartbeatResponse(node, 'c')
    receiveHeartbeatResponse(node, 'b', boot)
  }
  return node.clock - failedAt
}

/** Commits two entries and takes a snapshot of them, then lets more than an election timeout pass without b. */
function compactWhileSilent(node: SoloCore, expendableIndex: number): void {
  node.propose('x', 'y')
  const { lastIndex: index } = node.state.log
  node.acknowledge('c', index)
  const limits = { lastIncludedIndex: index, compactableIndex: index, expendableIndex }
  node.step({ type: 'snapshotTaken', now: node.clock, ...limits })
  for (let at = 0; at < 120; at += 30) {
    node.tick(30)
    receiveHeartbeatResponse(node, 'c')
  }
}

describe('a peer that needs a snapshot', () => {
  // Parity: E ProvideSnap; E snap SendingSnapshotSetPending
  it('the leader starts a single snapshot transfer as soon as a peer turns out to need one', () => {
    const node = leader()
    const { sendSnapshots } = node.receive('b', BEHIND)
    expect(sendSnapshots).toEqual([{ to: 'b', term: 4, addedAt: 0, transfer: 1 }])
    expect(node.state.progress.get('b')).toMatchObject({ state: 'snapshot', transfer: 1, transferIndex: 5 })
    expect(node.receive('b', BEHIND).sendSnapshots).toEqual([])
    expect(receiveHeartbeatResponse(node, 'b').sendSnapshots).toEqual([])
  })

  // Parity: E SendAppendForProgressSnapshot; E snap PendingSnapshotPauseReplication
  it('the leader sends a peer no entries during a snapshot transfer', () => {
    const node = leader()
    node.receive('b', BEHIND)
    node.propose('x')
    expect(node.take('appendEntries').filter(({ to }) => to === 'b')).toEqual([])
  })

  it("the leader passes on a follower's responses to the current snapshot transfer and counts them as contact, but ignores those for other transfers", () => {
    const node = leader()
    node.receive('b', BEHIND)
    node.tick(40)
    const { snapshotAnswers } = node.receive('b', answer({ offset: 9 }))
    expect(snapshotAnswers).toEqual([{ from: 'b', transfer: 1, outcome: 'continue', offset: 9 }])
    expect(node.state.progress.get('b')?.contactAt).toBe(node.clock)
    expect(node.receive('b', answer({ transfer: 7 })).snapshotAnswers).toEqual([])
    expect(node.receive('b', answer({ addedAt: 2 })).snapshotAnswers).toEqual([])
  })

  // Parity: E snap SnapshotSucceed
  it('after a peer installs a snapshot, it gets the following entries and counts toward commits', () => {
    const node = leader()
    node.receive('b', BEHIND)
    node.propose('x')
    node.receive('b', answer({ outcome: 'installed', index: 5 }))
    expect(node.state.progress.get('b')).toMatchObject({ state: 'replicate', matchIndex: 5, nextIndex: 8, transfer: 0 })
    const { entries } = node.last('appendEntries')
    expect(entries.map(({ index }) => index)).toEqual([6, 7])
    node.acknowledge('b', 7)
    expect(node.state.commitIndex).toBe(7)
  })

  // Parity: E snap SnapshotAbort; M leader misses install response
  it('a successful append ends a snapshot transfer whose final response was lost', () => {
    const node = leader()
    node.receive('b', BEHIND)
    node.acknowledge('b', 5)
    expect(node.state.progress.get('b')).toMatchObject({ state: 'replicate', transfer: 0 })
  })

  // Parity: E data snapshot_succeed_via_app_resp_behind
  it('the leader immediately sends a follower another snapshot if the entries after the snapshot just installed have already been compacted', () => {
    const node = leader()
    node.receive('b', BEHIND)
    const output = node.receive('b', answer({ outcome: 'installed', index: 4 }))
    expect(node.state.progress.get('b')).toMatchObject({ state: 'snapshot', matchIndex: 4, transfer: 2 })
    expect(output.sendSnapshots).toEqual([{ to: 'b', term: 4, addedAt: 0, transfer: 2 }])
    // A duplicate of that response belongs to a finished transfer.
    expect(node.receive('b', answer({ outcome: 'installed', index: 4 })).sendSnapshots).toEqual([])
  })

  // Parity: E snap SnapshotFailure; C snapshot.AbortIfRejected
  it('the leader retries a snapshot after a pause if the peer refused it or the driver could not send it (H57)', () => {
    for (const fail of ['refused', 'unsent'] as const) {
      const node = leader()
      node.receive('b', BEHIND)
      if (fail === 'refused') node.receive('b', answer({ outcome: 'refused' }))
      else node.step({ type: 'snapshotUnsent', now: node.clock, peer: 'b', transfer: 1 })
      expect(node.state.progress.get('b')).toMatchObject({ state: 'snapshot', transfer: 0 })
      const failedAt = node.clock
      for (let at = 30; at < 100; at += 30) {
        node.tick(30)
        receiveHeartbeatResponse(node, 'c')
        expect(receiveHeartbeatResponse(node, 'b').sendSnapshots).toEqual([])
      }
      node.tick(10)
      expect(node.clock - failedAt).toBe(100)
      expect(receiveHeartbeatResponse(node, 'b').sendSnapshots).toMatchObject([{ to: 'b', transfer: 2 }])
    }
  })

  it('the pause between failed snapshot transfers doubles each time, up to a minute (H57)', { tags: 'slow' }, () => {
    const node = leader()
    node.receive('b', BEHIND)
    const pauses = Array.from({ length: 12 }, () => failAndWait(node))
    expect(pauses).toEqual([100, 200, 400, 800, 1600, 3200, 6400, 12_800, 25_600, 51_200, 60_000, 60_000])
  })

  it('if the election timeout exceeds a minute, the leader waits one election timeout between failed snapshot transfers', {
    tags: 'slow',
  }, () => {
    const node = new SoloCore({ disk: BASE, electionTimeoutMs: 70_000 })
    node.becomeLeader()
    node.receive('b', BEHIND)
    expect([failAndWait(node, 7000), failAndWait(node, 7000)]).toEqual([70_000, 70_000])
  })

  it('a snapshot transfer that ends because the peer is unreachable does not increase the backoff', () => {
    const node = leader()
    node.receive('b', BEHIND)
    failAndWait(node)
    compactWhileSilent(node, 8)
    expect(node.state.progress.get('b')).toMatchObject({ transfer: 0, transferPauseMs: 100 })
    expect(node.state.progress.get('b')?.transferAt).toBeLessThanOrEqual(node.clock + 100)
  })

  it('the snapshot backoff resets when the peer installs a snapshot or restarts', () => {
    const installed = leader()
    installed.receive('b', BEHIND)
    for (let failure = 0; failure < 3; failure++) failAndWait(installed)
    const { transfer } = installed.state.progress.get('b')!
    installed.receive('b', answer({ outcome: 'installed', index: 4, transfer }))
    expect(installed.state.progress.get('b')).toMatchObject({ state: 'snapshot', transfer: transfer + 1 })
    expect(failAndWait(installed)).toBe(100)

    const restarted = leader()
    restarted.receive('b', BEHIND)
    receiveHeartbeatResponse(restarted, 'b')
    for (let failure = 0; failure < 3; failure++) failAndWait(restarted)
    refuse(restarted)
    expect(receiveHeartbeatResponse(restarted, 'b').sendSnapshots).toEqual([])
    expect(receiveHeartbeatResponse(restarted, 'b', 2).sendSnapshots).toHaveLength(1)
    expect(failAndWait(restarted, 10, 2)).toBe(100)
  })

  it('the leader ignores failures reported for another snapshot transfer or an unknown peer', () => {
    const node = leader()
    node.receive('b', BEHIND)
    node.receive('b', answer({ outcome: 'refused', transfer: 9 }))
    node.step({ type: 'snapshotUnsent', now: node.clock, peer: 'b', transfer: 9 })
    node.step({ type: 'snapshotUnsent', now: node.clock, peer: 'z', transfer: 1 })
    expect(node.state.progress.get('b')?.transfer).toBe(1)
  })

  it('the leader keeps a snapshot transfer to an unresponsive peer, and the log after that snapshot', () => {
    const node = leader()
    node.receive('b', BEHIND)
    compactWhileSilent(node, 0)
    expect([node.state.progress.get('b')?.transfer, node.state.log.baseIndex]).toEqual([1, 5])
  })

  it('the leader keeps the log for an unresponsive peer that has installed a snapshot, until that peer has caught up once', () => {
    const node = leader()
    node.receive('b', BEHIND)
    node.acknowledge('c', 6)
    node.receive('b', answer({ outcome: 'installed', index: 5 }))
    compactWhileSilent(node, 0)
    expect(node.state.log.baseIndex).toBe(5)
    node.acknowledge('b', 8)
    compactWhileSilent(node, 0)
    expect(node.state.log.baseIndex).toBe(10)
  })

  // Parity: E IgnoreProvidingSnap; O t808 unreachable target must not block; E robustness blackhole until snapshot
  it('the leader abandons a snapshot transfer to an unresponsive peer once the log after it is compacted, and starts another when the peer responds', () => {
    const node = leader()
    node.receive('b', BEHIND)
    compactWhileSilent(node, 8)
    expect(node.state.progress.get('b')?.transfer).toBe(0)
    node.tick(70)
    receiveHeartbeatResponse(node, 'c')
    node.tick(30)
    expect(receiveHeartbeatResponse(node, 'b').sendSnapshots).toMatchObject([{ to: 'b', transfer: 2 }])
  })

  it('a snapshot transfer survives a reconnect', () => {
    const node = leader()
    node.receive('b', BEHIND)
    node.peerStatus('b', 'closed')
    node.peerStatus('b', 'up')
    expect(node.state.progress.get('b')).toMatchObject({ state: 'snapshot', transfer: 1 })
  })

  it('the leader retains the entries after a snapshot in transfer until the peer has caught up (H58)', () => {
    const node = leader()
    node.receive('b', BEHIND)
    node.propose('x', 'y')
    node.acknowledge('c', 8)
    expect(node.state.commitIndex).toBe(8)
    node.takeSnapshot()
    expect(node.state).toMatchObject({ compactableIndex: 8 })
    expect(node.state.log.baseIndex).toBe(5)
    node.receive('b', answer({ outcome: 'installed', index: 5 }))
    node.acknowledge('b', 8)
    node.tick(1)
    expect(node.state.log.baseIndex).toBe(8)
  })
})
