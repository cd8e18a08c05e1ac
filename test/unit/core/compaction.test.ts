// Log compaction from the leader's side: which peers it waits for, and what happens to a peer that needs compacted
// entries (H57).
import { MAX_ENTRIES_KEPT_FOR_PEERS, type Message, RaftCore } from 'helios-raft/core'
import { describe, expect, it } from 'vitest'
import { both, configurationOf, CoreCluster, diskOf, ofType, to } from '../../support/core-cluster.js'
import { DEFAULT_NODE } from '../../support/core-node.js'
import { appendResponse, SoloCore } from '../../support/solo-core.js'

const BASE = { hardState: { currentTerm: 3, votedFor: null }, baseIndex: 5, baseTerm: 3, log: [] } as const

/** Creates the leader of term 4, whose log is compacted through index 5. Its no-op is at index 6. */
function compactedLeader(): SoloCore {
  const node = new SoloCore({ disk: BASE })
  node.becomeLeader()
  node.sent = []
  return node
}

describe('compaction', () => {
  it('after a snapshot, the log is compacted only up to the requested index, so the later entries that the snapshot covers are kept', () => {
    const node = new SoloCore({ voters: ['a'] })
    node.tick(1)
    node.propose('x', 'y', 'z')
    node.takeSnapshot(2)
    expect(node.state).toMatchObject({ snapshotIndex: 4, compactableIndex: 2 })
    expect(node.state.log.baseIndex).toBe(2)
  })

  it('the Raft core requests each log compaction only once, even if the same snapshot is reported to it again', () => {
    const node = new SoloCore({ voters: ['a'] })
    node.tick(1)
    node.propose('x')
    const taken = { type: 'snapshotTaken', now: node.clock, lastIncludedIndex: 2, compactableIndex: 1 } as const
    expect(node.step(taken).compactTo).toBe(1)
    expect(node.step(taken).compactTo).toBeUndefined()
    expect(node.step({ type: 'tick', now: node.clock }).compactTo).toBeUndefined()
  })

  // Parity: W snapshot end legality
  it('the core ignores a snapshot that is older than its latest one (H119)', () => {
    const node = new SoloCore({ voters: ['a'] })
    node.tick(1)
    node.propose('x', 'y')
    node.takeSnapshot()
    node.step({ type: 'snapshotTaken', now: node.clock, lastIncludedIndex: 2, compactableIndex: 2 })
    expect(node.state).toMatchObject({ snapshotIndex: 3, compactableIndex: 3 })
  })

  // Parity: W snapshot end legality
  it('snapshotting uncommitted entries or compacting beyond the snapshot fails an assertion (H53)', () => {
    const taken = { type: 'snapshotTaken', now: 1_000 } as const
    const node = new SoloCore({ terms: [1, 1, 1] })
    expect(() => node.step({ ...taken, lastIncludedIndex: 2, compactableIndex: 0 })).toThrow(/committed and durable/)
    const single = new SoloCore({ voters: ['a'] })
    single.tick(1)
    single.propose('x')
    expect(() => single.step({ ...taken, lastIncludedIndex: 1, compactableIndex: 2 })).toThrow(/only what the snapshot/)
  })

  it('compaction waits for a lagging peer only if it has responded within an election timeout', () => {
    const cluster = new CoreCluster()
    cluster.elect('a')
    cluster.cut('a', 'c')
    cluster.node('a').propose('x')
    cluster.settle()
    cluster.node('a').takeSnapshot()
    expect(cluster.node('a').state.log.baseIndex).toBe(1)
    cluster.run(99)
    expect(cluster.node('a').state.log.baseIndex).toBe(1)
    cluster.run(60)
    expect(cluster.node('a').state.log.baseIndex).toBe(2)
  })

  it('a new leader delays compaction for peers whose progress it does not know yet', () => {
    const node = new SoloCore({ terms: [1, 1, 1], currentTerm: 1 })
    node.becomeLeader()
    node.acknowledge('b', 4)
    node.takeSnapshot()
    expect(node.state.log.baseIndex).toBe(0)
    node.acknowledge('c', 2)
    node.tick(1)
    expect(node.state.log.baseIndex).toBe(2)
  })
})

/**
 * Creates the leader of term 2 with `lastIndex` entries of term 1. c has them and b does not, and both are responsive.
 */
function leaderOfMany(lastIndex: number): RaftCore {
  const options = { id: 'a', ...DEFAULT_NODE, boot: 1 }
  const hardState = { currentTerm: 1, votedFor: null }
  const configuration = { index: 0, configuration: configurationOf(['a', 'b', 'c']) }
  const log = { firstIndex: 1, lastIndex, previousTerm: 0, termRuns: [{ first: 1, term: 1 }], logTime: 0 }
  const core = new RaftCore(options, { hardState, ...log, configuration }, 0)
  core.step({ type: 'tick', now: 90 })
  const now = core.state.electionDeadline
  const hears = (from: string, message: Message) =>
    core.step({ type: 'receive', now, wallTime: 0, from, message, budgetBytes: 1 })
  core.step({ type: 'tick', now })
  hears('c', { type: 'preVoteResponse', term: 2, round: core.state.preVoteRound, voteGranted: true })
  const own = { currentTerm: 2, votedFor: 'a' }
  core.step({ type: 'persisted', now, hardState: own, index: 0, epoch: 0 })
  hears('c', { type: 'requestVoteResponse', term: 2, voteGranted: true })
  core.step({ type: 'persisted', now, hardState: null, index: lastIndex + 1, epoch: 0 })
  hears('c', appendResponse({ term: 2, index: lastIndex + 1 }))
  hears('b', appendResponse({ term: 2, index: 0 }))
  return core
}

describe('entries retained for lagging peers', () => {
  it.each([-1, 0, 1])(
    'log compaction keeps at most MAX_ENTRIES_KEPT_FOR_PEERS extra entries for a lagging follower (tested at an offset of %i from that limit)',
    (beyond) => {
      const lastIndex = MAX_ENTRIES_KEPT_FOR_PEERS + 10
      const core = leaderOfMany(lastIndex)
      const { now } = core.state
      const compactableIndex = MAX_ENTRIES_KEPT_FOR_PEERS + beyond
      const output = core.step({ type: 'snapshotTaken', now, lastIncludedIndex: lastIndex, compactableIndex })
      expect(core.state.log.baseIndex).toBe(Math.max(0, beyond))
      expect(output.compactTo).toBe(beyond > 0 ? beyond : undefined)
    },
  )

  it('the leader compacts entries that a lagging follower still needs if they are marked as expendable, but never past the compaction limit', () => {
    const core = leaderOfMany(20)
    const taken = { type: 'snapshotTaken', now: core.state.now, lastIncludedIndex: 20, compactableIndex: 8 } as const
    expect(core.step(taken).compactTo).toBe(undefined)
    expect(core.step({ ...taken, expendableIndex: 5 }).compactTo).toBe(5)
    expect(core.step({ ...taken, expendableIndex: 3 }).compactTo).toBe(undefined)
    expect(core.step({ ...taken, expendableIndex: 20 }).compactTo).toBe(8)
  })
})

describe('a peer that needs compacted entries', () => {
  it('a peer whose rejection hints at compacted entries enters the snapshot state and is sent no entries', () => {
    const leader = compactedLeader()
    leader.receive('b', appendResponse({ term: 4, outcome: 'mismatch', index: 5, hintIndex: 2, hintTerm: 2 }))
    expect(leader.state.progress.get('b')).toMatchObject({ state: 'snapshot', nextIndex: 3 })
    leader.propose('x')
    const entries = leader.take('appendEntries').filter((sent) => sent.to === 'b')
    expect(entries).toEqual([])
  })

  it('the leader re-checks the log of a follower that needs a snapshot after a heartbeat response, not after every rejected AppendEntries', () => {
    const leader = compactedLeader()
    const mismatch = appendResponse({ term: 4, outcome: 'mismatch', index: 5, hintIndex: 2, hintTerm: 2 })
    leader.receive('b', mismatch)
    leader.receive('b', mismatch)
    expect(leader.take('appendEntries')).toEqual([])
    leader.tick(30)
    const { sentMs, round } = leader.last('heartbeat')
    const answer = {
      type: 'heartbeatResponse',
      term: 4,
      addedAt: 0,
      index: -1,
      sentMs: 1,
      boot: 1,
      leaseMs: 0,
    } as const
    leader.receive('b', { ...answer, round, echoMs: sentMs })
    const [asked] = leader.take('appendEntries')
    expect(asked?.message).toMatchObject({ prevLogIndex: 5, prevLogTerm: 3, entries: [] })
  })

  it('a peer stays in the snapshot state when a stale rejection arrives', () => {
    const leader = compactedLeader()
    leader.acknowledge('c', 6)
    const earlier = appendResponse({ term: 4, outcome: 'mismatch', index: 6, hintIndex: 6, hintTerm: 3 })
    leader.receive('b', appendResponse({ term: 4, outcome: 'mismatch', index: 5, hintIndex: 2, hintTerm: 2 }))
    leader.receive('b', earlier)
    expect(leader.state.progress.get('b')).toMatchObject({ state: 'snapshot', nextIndex: 3 })
  })

  it("a peer leaves the snapshot state when it acknowledges the leader's baseIndex (H57)", () => {
    const leader = compactedLeader()
    leader.receive('b', appendResponse({ term: 4, outcome: 'mismatch', index: 5, hintIndex: 2, hintTerm: 2 }))
    leader.acknowledge('b', 3)
    expect(leader.state.progress.get('b')).toMatchObject({ state: 'snapshot', matchIndex: 3 })
    leader.sent = []
    leader.acknowledge('b', 5)
    expect(leader.state.progress.get('b')).toMatchObject({ state: 'replicate', matchIndex: 5 })
    expect(leader.last('appendEntries')).toMatchObject({ prevLogIndex: 5, entries: [{ index: 6 }] })
  })

  it('heartbeats to a follower that needs already compacted entries carry prevLogIndex 0, so they cannot advance its commit index', () => {
    const leader = compactedLeader()
    leader.acknowledge('b', 3)
    leader.tick(30)
    const heartbeats = leader.take('heartbeat').filter((sent) => sent.to === 'b')
    expect(heartbeats.at(-1)?.message).toMatchObject({ prevLogIndex: 0, prevLogTerm: 0 })
  })

  it('a peer whose log ends exactly at baseIndex needs no snapshot, but one with a shorter log does', () => {
    const disks = {
      a: { ...diskOf([]), hardState: { currentTerm: 2, votedFor: null }, baseIndex: 2, baseTerm: 2 },
      b: diskOf([1, 2], 2),
      c: diskOf([1], 2),
    }
    const cluster = new CoreCluster({ disks })
    cluster.elect('a')
    cluster.run(100)
    expect(cluster.node('b').state.lastApplied).toBe(3)
    expect(cluster.node('a').state.progress.get('c')?.state).toBe('snapshot')
    expect(cluster.node('c').state.log.lastIndex).toBe(1)
  })

  it('the leader does not hold back log compaction for a follower that needs a snapshot, as long as no snapshot is being sent to that follower', () => {
    const leader = compactedLeader()
    leader.receive('b', appendResponse({ term: 4, outcome: 'mismatch', index: 5, hintIndex: 2, hintTerm: 2 }))
    leader.step({ type: 'snapshotUnsent', now: leader.clock, peer: 'b', transfer: 1 })
    leader.acknowledge('c', 6)
    leader.takeSnapshot()
    expect(leader.state.log.baseIndex).toBe(6)
  })

  it('when a follower reconnects, the leader resumes after its matchIndex, and sends a snapshot if the next entry has been compacted', () => {
    const cluster = new CoreCluster()
    cluster.elect('a')
    cluster.cut('a', 'c')
    cluster.node('a').propose('x')
    cluster.run(200)
    cluster.node('a').takeSnapshot()
    cluster.heal()
    cluster.drop(both(to('c'), ofType('appendEntries')))
    cluster.node('a').peerStatus('c', 'up')
    expect(cluster.node('a').state.progress.get('c')).toMatchObject({ state: 'snapshot', matchIndex: 1, nextIndex: 2 })
    cluster.run(200)
    cluster.node('a').propose('y')
    cluster.run(60)
    expect(cluster.node('c').state).toMatchObject({ lastApplied: 3, snapshotIndex: 2 })
    expect(cluster.node('b').state.lastApplied).toBe(3)
  })
})
