// A leader whose snapshot covers the activation of a state machine version, and whose log still has the entries before it.
import type { Configuration, LogEntry, Output } from 'helios-raft/core'
import { describe, expect, it } from 'vitest'
import { encodeConfiguration } from '../../../src/core/configuration-codec.js'
import { configurationOf, diskOf } from '../../support/core-cluster.js'
import { appendResponse, heartbeatResponse, SoloCore } from '../../support/solo-core.js'

const ACTIVATION = 6
const LAST = 12

interface History {
  /** The version of the configuration at each index. */
  readonly versions?: Readonly<Record<number, number>>
  /** The index of the entry that added b. */
  readonly addedAt?: number
  readonly snapshotIndex?: number
  readonly baseIndex?: number
}

/** Creates the leader of term 2, restarted on a log that ends at `LAST`. */
function restartedLeader(history: History = {}): SoloCore {
  const { versions = { 1: 1, [ACTIVATION]: 2, 9: 2 }, addedAt = 1, snapshotIndex = 10, baseIndex = 0 } = history
  const configurationAt = (index: number): Configuration => {
    const members = configurationOf(['a', 'b', 'c']).members.map((each) =>
      each.id === 'b' ? { ...each, addedAt } : each,
    )
    return {
      members: members.filter((each) => (each.addedAt ?? 0) <= index),
      votersOutgoing: [],
      stateVersion: versions[index]!,
    }
  }
  const disk = diskOf(Array.from({ length: LAST }, () => 1))
  const log = disk.log.slice(baseIndex).map((entry): LogEntry => {
    if (!(entry.index in versions)) return entry
    return { ...entry, type: 'configuration', data: encodeConfiguration(configurationAt(entry.index)) }
  })
  const configurationIndex = Object.keys(versions)
    .map(Number)
    .findLast((index) => index <= snapshotIndex)!
  const snapshot = {
    lastIncludedIndex: snapshotIndex,
    lastIncludedTerm: 1,
    lastIncludedTimestamp: 0,
    configurationIndex,
    configuration: configurationAt(configurationIndex),
  }
  const position = { baseIndex, baseTerm: Math.min(baseIndex, 1), lastIncludedIndex: snapshotIndex }
  const node = new SoloCore({ disk: { ...disk, ...position, log, snapshot } })
  node.becomeLeader()
  node.sent = []
  return node
}

const progressOf = (node: SoloCore) => node.state.progress.get('b')!
const sessionOf = (node: SoloCore) => ({ term: 2, addedAt: progressOf(node).session })

/** Lets b reject the leader's first probe, with a log that ends at `hintIndex`. */
function reportLog(node: SoloCore, hintIndex: number): Output {
  const hint = { hintIndex, hintTerm: Math.min(hintIndex, 1) }
  return node.receive('b', appendResponse({ ...sessionOf(node), outcome: 'mismatch', index: LAST, ...hint }))
}

function acknowledge(node: SoloCore, index: number): Output {
  return node.receive('b', appendResponse({ ...sessionOf(node), outcome: 'success', index }))
}

/** Lets a heartbeat interval pass, after which both peers respond. */
function passHeartbeat(node: SoloCore): void {
  node.tick(node.options.heartbeatIntervalMs)
  node.receive('c', heartbeatResponse({ term: 2, sentMs: node.clock }))
  node.receive('b', heartbeatResponse({ ...sessionOf(node), sentMs: node.clock }))
}

function takeSentIndexes(node: SoloCore): number[] {
  const appends = node.take('appendEntries').filter(({ to }) => to === 'b')
  return appends.flatMap(({ message }) => message.entries.map(({ index }) => index))
}

const FAILURES: Record<string, (node: SoloCore) => void> = {
  "can't be read": (node) => {
    node.step({ type: 'snapshotUnsent', now: node.clock, peer: 'b', transfer: progressOf(node).transfer })
  },
  'is refused': (node) => {
    const fields = { ...sessionOf(node), transfer: progressOf(node).transfer, offset: 0, index: 0 }
    node.receive('b', { type: 'installSnapshotResponse', outcome: 'refused', ...fields })
  },
}

describe('a peer that lacks entries from before an activation', () => {
  it.each<[string, History, number]>([
    ['an empty log', {}, 0],
    ['all but one entry before the activation', {}, ACTIVATION - 2],
    ['an empty log, if the snapshot ends at the activation', { snapshotIndex: ACTIVATION }, 0],
    ['only the first of two activations', { versions: { 1: 1, 3: 2, 9: 3 } }, 7],
    ['the compacted entries only', { versions: { 1: 1, 3: 1, [ACTIVATION]: 2 }, baseIndex: 2 }, 2],
  ])('a restarted leader sends its snapshot, and keeps its log, for a peer with %s', (_, history, heldIndex) => {
    const node = restartedLeader(history)
    expect(reportLog(node, heldIndex).sendSnapshots).toMatchObject([{ to: 'b' }])
    passHeartbeat(node)
    expect(takeSentIndexes(node)).toEqual([])
    expect(node.state.log.baseIndex).toBe(history.baseIndex ?? 0)
  })

  it.each<[string, History, number]>([
    ['the peer has every entry before the activation', {}, ACTIVATION - 1],
    ['the snapshot ends before the activation', { snapshotIndex: ACTIVATION - 1 }, 0],
    ['the cluster was created at version 2', { versions: { 1: 2, 9: 2 } }, 0],
    ['the activation was compacted', { versions: { 1: 2, 9: 2 }, baseIndex: 2 }, 2],
  ])('a restarted leader sends entries if %s', (_, history, heldIndex) => {
    const node = restartedLeader(history)
    expect(reportLog(node, heldIndex).sendSnapshots).toEqual([])
    expect(takeSentIndexes(node)[0]).toBe(heldIndex + 1)
  })

  it('a new leader sends no snapshot to a peer whose matchIndex is only unknown', () => {
    const node = restartedLeader()
    node.peerStatus('b', 'reset')
    node.peerStatus('b', 'up')
    passHeartbeat(node)
    acknowledge(node, LAST + 1)
    expect(node.state.snapshotTransferCount).toBe(0)
  })

  it('a peer that is being probed stops getting entries as soon as a snapshot covers the activation', () => {
    const node = restartedLeader({ snapshotIndex: 2 })
    reportLog(node, 0)
    node.acknowledge('c', LAST + 1)
    node.takeSnapshot(100)
    node.sent = []
    passHeartbeat(node)
    expect(takeSentIndexes(node)).toEqual([])
    expect(progressOf(node)).toMatchObject({ state: 'snapshot', transfer: 1 })
  })

  it('a peer needs no snapshot if the entries that it lacks are already in flight', () => {
    const node = restartedLeader({ snapshotIndex: 2 })
    reportLog(node, 2)
    acknowledge(node, 3)
    node.acknowledge('c', LAST + 1)
    node.takeSnapshot(100)
    acknowledge(node, 4)
    expect(progressOf(node)).toMatchObject({ state: 'replicate', transfer: 0 })
  })

  it('a transfer ends if a probe shows that the peer has the entries before the activation after all', () => {
    const node = restartedLeader()
    reportLog(node, 0)
    passHeartbeat(node)
    const probe = node.take('appendEntries').findLast(({ to }) => to === 'b')
    expect(probe?.message).toMatchObject({ prevLogIndex: ACTIVATION - 1, entries: [] })
    acknowledge(node, ACTIVATION - 1)
    expect(progressOf(node).transfer).toBe(0)
    expect(takeSentIndexes(node)[0]).toBe(ACTIVATION)
  })

  describe.each(Object.entries(FAILURES))('a snapshot that %s', (failure, fail) => {
    it(`a member from before the activation gets the entries if the snapshot ${failure}`, () => {
      const node = restartedLeader()
      reportLog(node, 1)
      fail(node)
      passHeartbeat(node)
      expect(takeSentIndexes(node)[0]).toBe(2)
      acknowledge(node, 2)
      expect(progressOf(node)).toMatchObject({ state: 'replicate', transfer: 0 })
    })

    it.each([
      ['after the activation', { 1: 1, [ACTIVATION]: 2, 9: 2 }],
      ['between two activations', { 1: 1, [ACTIVATION]: 2, 9: 2, 10: 3 }],
    ])(`a member added %s waits for the next transfer if the snapshot ${failure}`, (_, versions) => {
      const node = restartedLeader({ versions, addedAt: 9 })
      reportLog(node, 0)
      fail(node)
      for (let count = 0; count < 100 && progressOf(node).transfer === 0; count++) passHeartbeat(node)
      expect(progressOf(node)).toMatchObject({ state: 'snapshot', transfer: 2 })
      expect(takeSentIndexes(node)).toEqual([])
    })
  })
})
