// Which state a restarted core restores from its stores, and which state starts empty.
import { type Configuration, encodeConfiguration, type LogEntry, RaftCore, type RestoredState } from 'helios-raft/core'
import { describe, expect, it } from 'vitest'
import { configurationOf, CoreCluster } from '../../support/core-cluster.js'
import { append, entriesOf, heartbeat, SoloCore } from '../../support/solo-core.js'

const entryOf = (index: number, term: number, configuration: Configuration): LogEntry => {
  return { index, term, type: 'configuration', timestamp: 0, data: encodeConfiguration(configuration) }
}

describe('after a restart', () => {
  const three = configurationOf(['a', 'b', 'c'])
  const four = configurationOf(['a', 'b', 'c', 'd'])
  const restored: RestoredState = {
    hardState: { currentTerm: 1, votedFor: null },
    firstIndex: 1,
    lastIndex: 9,
    previousTerm: 0,
    termRuns: [{ first: 1, term: 1 }],
    logTime: 0,
    lastIncludedIndex: 6,
    configuration: { index: 5, configuration: three },
    configurationEntries: [entryOf(2, 1, four), entryOf(5, 1, three), entryOf(8, 1, four)],
  }
  const start = (more: Partial<RestoredState> = {}) =>
    new RaftCore({ ...new SoloCore().options, boot: 2 }, { ...restored, ...more }, 0).state

  it('a restarted node restores the configurations of its snapshot and its log in order, and uses the latest', () => {
    expect(start().log.configurations.map(({ index }) => index)).toEqual([2, 5, 8])
    expect(start().quorum.incoming).toEqual(['a', 'b', 'c', 'd'])
  })

  it('a restarted core without a snapshot configuration uses all configurations in the log', () => {
    expect(start({ configuration: null }).log.configurations.map(({ index }) => index)).toEqual([2, 5, 8])
    expect(start({ configuration: null, configurationEntries: undefined }).log.configurations).toEqual([])
  })

  it('a restarted core has no pending reads or membership changes', () => {
    expect(start()).toMatchObject({ reads: [], forwardedReads: new Map(), forwardedChange: null, change: null })
  })

  it("after a restart, entry timestamps continue from the latest entry, regardless of the new process's monotonic clock", () => {
    const node = new SoloCore({ voters: ['a'] })
    node.receive('b', append({ term: 1, entries: [{ ...entriesOf(1, 1)[0]!, timestamp: 900 }] }))
    node.start(500_000)
    node.tick()
    node.propose('x')
    expect(node.log.at(-1)?.timestamp).toBe(1_000)
  })
})

describe('a joining node with its first configuration', () => {
  it('a joining node loses its only configuration when the next leader truncates that entry (H43)', () => {
    const node = new CoreCluster({ joiners: ['d'] }).node('d')
    node.receive('a', append({ term: 1, entries: [entryOf(1, 1, configurationOf(['a', 'd']))] }))
    expect(node.voters).toBe('ad/')
    node.receive('b', append({ term: 2, entries: entriesOf(1, 2) }))
    expect(node.voters).toBe('/')
  })

  it('a joining learner does not campaign, even while the configuration that adds it is uncommitted', () => {
    const node = new CoreCluster({ joiners: ['d'] }).node('d')
    const before = configurationOf(['a'])
    const after = configurationOf(['a'], ['d'])
    node.receive('a', append({ term: 1, entries: [entryOf(1, 1, before), entryOf(2, 1, after)] }))
    node.tick(1_000)
    expect(node.state.role).toBe('follower')
  })
})

describe('a follower', () => {
  it('a follower does not reset its election timer merely because it sees a higher term (H15)', () => {
    const node = new SoloCore()
    node.receive('b', heartbeat({ term: 1 }))
    const { electionDeadline } = node.state
    node.tick(20)
    node.receive('c', {
      type: 'heartbeatResponse',
      term: 5,
      addedAt: 0,
      round: 0,
      index: 0,
      sentMs: 0,
      boot: 1,
      echoMs: 0,
      leaseMs: 0,
    })
    expect(node.state).toMatchObject({ currentTerm: 5, electionDeadline })
  })
})
