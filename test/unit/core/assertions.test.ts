// Situations that are impossible while the driver, the peers and the core follow their rules. If one occurs, the node
// must stop before it sends anything wrong, and report what it found.
import { configurationOf, diskOf } from '../../support/core-cluster.js'
import { append, entriesOf, heartbeat, SoloCore, type SoloOptions } from '../../support/solo-core.js'
import { type LogEntry, Output, RaftCore, type RestoredState, RULES, type SnapshotMeta } from 'helios-raft/core'
import { describe, expect, it } from 'vitest'
import type { Core } from '../../../src/core/core.js'
import { appendConfiguration } from '../../../src/core/members.js'
import { appendToOwnLog, setCommitIndex } from '../../../src/core/replication.js'
import { becomeCandidate, becomeFollower, becomeLeader, becomePreCandidate } from '../../../src/core/roles.js'
import { beginTransfer } from '../../../src/core/transfer.js'

const configuration = configurationOf(['a', 'b', 'c'])

function leader(options: SoloOptions = {}): SoloCore {
  const node = new SoloCore(options)
  node.becomeLeader()
  return node
}

/** Creates a follower of `b` in term 2 that has committed the first of two entries. */
function follower(): SoloCore {
  const node = new SoloCore({ disk: diskOf([1, 1], 2) })
  node.receive('b', append({ term: 2, prevLogIndex: 1, prevLogTerm: 1, leaderCommit: 1 }))
  return node
}

function snapshotOf(lastIncludedIndex: number, lastIncludedTerm: number): SnapshotMeta {
  return { lastIncludedIndex, lastIncludedTerm, lastIncludedTimestamp: 0, configurationIndex: 0, configuration }
}

const received = (meta: SnapshotMeta, now = 0) => {
  return { type: 'snapshotReceived', now, source: { from: 'b', term: 2, addedAt: 0, transfer: 1 }, meta } as const
}

describe('invalid events from the driver', () => {
  const persisted = (index: number) => ({ type: 'persisted', now: 0, hardState: null, index, epoch: 0 }) as const

  it.each<[string, () => unknown]>([
    ['what became durable up to 3 is in the log', () => follower().step(persisted(3))],
    ['lastApplied never falls: 0 after 1', () => follower().step({ type: 'applied', now: 0, index: 0 })],
    [
      'a snapshot is being installed',
      () => follower().step({ type: 'snapshotInstalled', now: 0, outcome: 'installed' }),
    ],
    [
      'one snapshot is installed at a time',
      () => {
        const node = follower()
        node.installs = 'later'
        node.step(received(snapshotOf(9, 2)))
        node.step(received(snapshotOf(9, 2)))
      },
    ],
    [
      'the snapshot of term 3 is not of a later one than 2',
      () => {
        const node = follower()
        node.step(received(snapshotOf(9, 3)))
      },
    ],
  ])('an invalid event passed to the Raft core fails the assertion "%s"', (message, run) => {
    expect(run).toThrow(message)
  })
})

describe('peers that violate the Raft protocol', () => {
  const withGap = [...entriesOf(3, 2), ...entriesOf(5, 2)]
  const noMembers: LogEntry = { index: 3, term: 2, type: 'configuration', timestamp: 0, data: new Uint8Array([9]) }

  it.each<[string, () => unknown]>([
    ['b leads term 1, which this node leads', () => leader().receive('b', heartbeat({ term: 1 }))],
    ['term 2 has one leader', () => follower().receive('c', heartbeat({ term: 2 }))],
    [
      'entry 1 is committed and never dropped',
      () => follower().receive('b', append({ term: 2, entries: entriesOf(1, 2) })),
    ],
    [
      "entry 1 is committed and never dropped, and is not of the leader's term 2",
      () => follower().step(received(snapshotOf(1, 2))),
    ],
    [
      'entry 5 follows the one before it',
      () => follower().receive('b', append({ term: 2, prevLogIndex: 2, prevLogTerm: 1, entries: withGap })),
    ],
    [
      'entry 3 is a configuration',
      () => follower().receive('b', append({ term: 2, prevLogIndex: 2, prevLogTerm: 1, entries: [noMembers] })),
    ],
  ])('a protocol violation by a peer fails the assertion "%s"', (message, run) => {
    expect(run).toThrow(message)
  })
})

describe('assertion messages', () => {
  it.each<[string, () => unknown]>([
    [
      'two leaders in term 2: b and c; expected: term 2 has one leader',
      () => follower().receive('c', heartbeat({ term: 2 })),
    ],
    [
      'lastApplied fell from 1 to 0; expected: lastApplied never falls: 0 after 1',
      () => follower().step({ type: 'applied', now: 0, index: 0 }),
    ],
    [
      "entry 1 is committed in term 1, but the leader's later entry 2 has the earlier term 0",
      () => follower().receive('b', append({ term: 2, prevLogIndex: 2, prevLogTerm: 0 })),
    ],
  ])('a failed assertion states the violation with its values: "%s"', (message, run) => {
    expect(run).toThrow(message)
  })
})

describe('inconsistent stored state', () => {
  const restored: RestoredState = {
    hardState: { currentTerm: 2, votedFor: null },
    firstIndex: 4,
    lastIndex: 6,
    previousTerm: 1,
    termRuns: [{ first: 4, term: 2 }],
    logTime: 0,
    configuration: { index: 0, configuration },
  }
  const start = (wrong: Partial<RestoredState>) => () =>
    new RaftCore({ ...new SoloCore().options, boot: 1 }, { ...restored, ...wrong }, 0)

  it.each<[string, Partial<RestoredState>]>([
    ['the log ends at 2 and begins after 3', { lastIndex: 2 }],
    ['the snapshot of 2 is within the log that begins after 3 and ends at 6', { lastIncludedIndex: 2 }],
    ['the snapshot of 7 is within the log that begins after 3 and ends at 6', { lastIncludedIndex: 7 }],
    ['entry 4 belongs to a run of a term', { termRuns: [{ first: 5, term: 2 }] }],
    ['entry 5 is a configuration', { configurationEntries: entriesOf(5, 2) }],
  ])('starting from an inconsistent store fails the assertion "%s"', (message, wrong) => {
    expect(start({})).not.toThrow()
    expect(start(wrong)).toThrow(message)
  })

  it('the Raft core starts without error if the stored snapshot covers the whole log, or if the stored log is empty', () => {
    expect(start({ lastIncludedIndex: 6 })).not.toThrow()
    expect(start({ lastIndex: 3, termRuns: [] })).not.toThrow()
  })
})

describe('internal preconditions', () => {
  const coreOf = ({ options, boot, state }: SoloCore): Core => {
    return { options: { ...options, boot }, rules: RULES, state, output: new Output() }
  }
  const learner = () => new SoloCore({ voters: ['b', 'c'], learners: ['a'] })
  const candidate = () => {
    const node = new SoloCore()
    node.becomeCandidate()
    return node
  }
  const payload = new Uint8Array(0)

  it.each<[string, () => SoloCore, (core: Core) => unknown]>([
    ['term 0 is not before 1', leader, (core) => becomeFollower(core, 0, '')],
    ['only a voter that does not lead campaigns', leader, becomePreCandidate],
    ['only a voter that does not lead campaigns', learner, becomePreCandidate],
    ['only a voter that does not lead campaigns', leader, (core) => becomeCandidate(core, true)],
    ['only a voter that does not lead campaigns', learner, (core) => becomeCandidate(core, true)],
    ['a quorum would vote for this node', () => new SoloCore(), (core) => becomeCandidate(core, false)],
    ['a quorum would vote for this node', candidate, (core) => becomeCandidate(core, false)],
    ['a quorum voted for this node in this term', () => new SoloCore(), becomeLeader],
    ['a quorum voted for this node in this term', candidate, becomeLeader],
    ['a quorum voted for this node in this term', leader, becomeLeader],
    ['a leader hands over once at a time', () => new SoloCore(), (core) => beginTransfer(core, 1, 'b')],
    [
      'only a leader appends, and at least one entry',
      () => new SoloCore(),
      (core) => appendToOwnLog(core, 'command', [payload]),
    ],
    ['only a leader appends, and at least one entry', leader, (core) => appendToOwnLog(core, 'command', [])],
    [
      'only a leader changes the configuration',
      () => new SoloCore(),
      (core) => appendConfiguration(core, configuration),
    ],
    ['commitIndex rises within the log: 1', follower, (core) => setCommitIndex(core, 1)],
    ['commitIndex rises within the log: 3', follower, (core) => setCommitIndex(core, 3)],
  ])(
    'calling an internal function of the Raft core with a violated precondition fails the assertion "%s"',
    (message, nodeOf, act) => {
      const core = coreOf(nodeOf())
      expect(() => act(core)).toThrow(message)
    },
  )

  it('a node fails an assertion if it becomes leader of a term that it has already led, or that began before its last restart', () => {
    for (const led of [{ ledTerm: 1 }, { forgottenTerm: 1 }]) {
      const node = candidate()
      for (const id of ['a', 'b']) node.state.termVotes.add(id)
      const core = coreOf(node)
      expect(() => becomeLeader({ ...core, state: { ...core.state, ...led } })).toThrow('a term is led once')
    }
  })
})
