// The merge rules of Output. Stepping a batch of events into one Output has the same effects as processing them one by
// one, and any event that may end a batch gets its own Output.
import * as fc from 'fast-check'
import { type Configuration, type CoreEvent, type Envelope, Output, RaftCore } from 'helios-raft/core'
import { describe, expect, it } from 'vitest'
import { configurationOf, CoreCluster } from '../../support/core-cluster.js'
import { DEFAULT_NODE, installSnapshot } from '../../support/core-node.js'
import { arbSchedule, play } from '../../support/schedule.js'
import { append, entriesOf, heartbeat, SoloCore } from '../../support/solo-core.js'

const VOTERS = ['a', 'b', 'c']

/** Returns all events of node `a` from its first boot to its first crash. */
function eventsOfFirstBoot(schedule: Parameters<typeof play>[1][], seed: number): CoreEvent[] {
  const events: CoreEvent[] = []
  const cluster = new CoreCluster({ voters: VOTERS, seed })
  cluster.onStep = (node, event) => {
    if (node.id === 'a' && node.boot === 1) events.push(event)
  }
  for (const step of schedule) play(cluster, step)
  return events
}

/** Records the effects that a driver would carry out, keeping their order where it matters. */
class Effects {
  readonly log: string[] = []
  readonly lists: Record<string, unknown[]> = { messages: [], afterPersist: [], reads: [], results: [], roles: [] }
  hardState: unknown = null
  commitIndex = 0
  leader: unknown = null

  carryOut(output: Output): void {
    for (const { index, term } of output.append?.entries ?? []) {
      this.log.length = index - 1
      this.log.push(`${index}:${term}:${output.append?.epoch}`)
    }
    this.hardState = output.hardState ?? this.hardState
    this.commitIndex = output.commitIndex ?? this.commitIndex
    this.leader = output.leader ?? this.leader
    // A range merged into an earlier one may overtake other messages, as on a network. Only each peer's ranges must
    // stay in order.
    const isRange = ({ message }: Envelope) => message.type === 'appendRange'
    this.lists.messages?.push(...output.messages.filter((envelope) => !isRange(envelope)).flatMap(expand))
    for (const envelope of output.messages.filter(isRange)) {
      this.lists[envelope.to] = [...(this.lists[envelope.to] ?? []), ...expand(envelope)]
    }
    this.lists.afterPersist?.push(...output.messagesAfterPersist.flatMap(expand))
    for (const name of ['reads', 'results', 'roles'] as const) this.lists[name]?.push(...output[name])
  }
}

/**
 * Expands a range into one line per entry, so that two adjacent ranges equal one merged range. Skips heartbeats, which
 * are tested separately.
 */
function expand({ to, message }: Envelope): string[] {
  if (message.type === 'heartbeat') return []
  if (message.type !== 'appendRange') return [`${to} ${JSON.stringify(message)}`]
  const { term, addedAt, prevLogIndex, first, last } = message
  if (last < first) return [`${to} asks ${term} ${addedAt} ${prevLogIndex}`]
  return Array.from({ length: last - first + 1 }, (_, at) => `${to} entry ${term} ${addedAt} ${first + at}`)
}

function newCore(seed: number): RaftCore {
  const options = { ...DEFAULT_NODE, id: 'a', seed: seed * 1_000, boot: 1 }
  const hardState = { currentTerm: 0, votedFor: null }
  const configuration = { index: 0, configuration: configurationOf(VOTERS) }
  const log = { firstIndex: 1, lastIndex: 0, previousTerm: 0, termRuns: [], logTime: 0 }
  return new RaftCore(options, { hardState, configuration, ...log }, 0)
}

function stepAlone(events: readonly CoreEvent[], seed: number): { core: RaftCore; effects: Effects } {
  const core = newCore(seed)
  const effects = new Effects()
  for (const event of events) effects.carryOut(core.step(event))
  return { core, effects }
}

/** Batches events as the driver does: one Output is reused until `step` returns a different one or the batch ends. */
function stepInBatches(events: readonly CoreEvent[], sizes: readonly number[], seed: number) {
  const core = newCore(seed)
  const effects = new Effects()
  let output = new Output()
  let capacity = sizes[0] ?? 1
  let batch = 0
  const flush = () => {
    effects.carryOut(output)
    output = new Output()
    batch += 1
    capacity = sizes[batch % sizes.length] ?? 1
  }
  for (const event of events) {
    // A write can complete only after its Output has been processed.
    if (event.type === 'persisted') flush()
    const returned = core.step(event, output)
    if (returned !== output) {
      flush()
      output = returned
    }
    capacity -= 1
    if (output.endsBatch || capacity <= 0) flush()
  }
  flush()
  return { core, effects }
}

describe('Output', () => {
  it('the Raft core produces the same effects and state whether it processes events in batches or one at a time', async () => {
    const sizes = fc.array(fc.integer({ min: 1, max: 30 }), { minLength: 1, maxLength: 8 })
    let merged = 0
    const property = fc.property(arbSchedule(300), sizes, fc.nat(50), (schedule, batches, seed) => {
      const events = eventsOfFirstBoot(schedule, seed)
      const alone = stepAlone(events, seed)
      const together = stepInBatches(events, batches, seed)
      expect(together.effects).toEqual(alone.effects)
      // The in-flight window counts messages, and a batch needs fewer. The rest of the state must be equal.
      const comparable = ({ state }: RaftCore) => {
        const progress = [...state.progress].map(([id, one]) => [id, { ...one, inflight: one.inflight.at(-1) }])
        return { ...state, progress }
      }
      expect(comparable(together.core)).toEqual(comparable(alone.core))
      merged += events.length
    })
    await fc.assert(property, { numRuns: 60 })
    expect(merged).toBeGreaterThan(1_000)
  })

  it('the Raft core starts a new batch of output for any event that changes the term or role, or truncates the log', async () => {
    // `step` asserts this too. Here, all events of a random run share one Output until an event ends the batch.
    const property = fc.property(arbSchedule(300), fc.nat(50), (schedule, seed) => {
      const core = newCore(seed)
      let output = new Output()
      for (const event of eventsOfFirstBoot(schedule, seed)) {
        const { currentTerm, role, epoch } = core.state
        const wasEmpty = output.isEmpty
        const returned = core.step(event, output)
        const { state } = core
        const changed = state.currentTerm !== currentTerm || state.role !== role || state.epoch !== epoch
        if (changed) {
          expect(returned.endsBatch).toBe(true)
          expect(wasEmpty || returned !== output).toBe(true)
        }
        output = returned.endsBatch ? new Output() : returned
      }
    })
    await fc.assert(property, { numRuns: 60 })
  })

  it('the Raft core starts a new batch of output when a node wins an election by persisting its own vote, and when AppendEntries truncates the log', () => {
    const alone = new SoloCore({ voters: ['a'] })
    alone.persistence = 'later'
    alone.tick()
    const [vote] = alone.writes
    const held = new Output()
    alone.core?.step({ type: 'read', now: alone.clock, wallTime: 0, id: 901, byLease: false }, held)
    const hardState = vote?.hardState ?? null
    const elected = alone.core?.step({ type: 'persisted', now: alone.clock, hardState, index: 0, epoch: 0 }, held)
    expect(alone.state.role).toBe('leader')
    expect(elected).not.toBe(held)
    expect(held).toMatchObject({ endsBatch: false, roles: [], append: undefined })

    const follower = new SoloCore({ terms: [1, 1], currentTerm: 2 })
    const receive = { type: 'receive', now: 0, wallTime: 0, from: 'b', budgetBytes: 1_000 } as const
    const answered = new Output()
    follower.core?.step({ ...receive, message: heartbeat({ term: 2 }) }, answered)
    const message = append({ term: 2, prevLogIndex: 1, prevLogTerm: 1, entries: entriesOf(2, 2) })
    const truncated = follower.core?.step({ ...receive, message }, answered)
    expect(truncated).not.toBe(answered)
    expect(truncated).toMatchObject({ endsBatch: true, append: { epoch: 1 } })
    expect(answered.append).toBeUndefined()
  })

  it('a batch of Raft core output merges log appends only if they are contiguous and no truncation happened between them', () => {
    const output = new Output()
    output.addEntries(entriesOf(1, 1, 1), 0)
    output.addEntries(entriesOf(3, 1), 0)
    expect(output.append?.entries.map(({ index }) => index)).toEqual([1, 2, 3])
    expect(() => output.addEntries(entriesOf(5, 1), 0)).toThrow('appends are contiguous')
    expect(() => output.addEntries(entriesOf(3, 2), 0)).toThrow('appends are contiguous')
    expect(() => output.addEntries(entriesOf(4, 1), 1)).toThrow('appends of two epochs never merge')
    expect(() => new Output().addEntries([], 0)).toThrow('an append has entries')
  })

  it('Output.addEntries does not modify the array that it was given', () => {
    const output = new Output()
    const entries = entriesOf(1, 1)
    output.addEntries(entries, 0)
    output.addEntries(entriesOf(2, 1), 0)
    expect(entries).toHaveLength(1)
  })

  it('Output.setHardState replaces the earlier hard state, and rejects a lower term', () => {
    const output = new Output()
    output.setHardState({ currentTerm: 3, votedFor: null })
    output.setHardState({ currentTerm: 3, votedFor: 'b' })
    expect(output.hardState).toEqual({ currentTerm: 3, votedFor: 'b' })
    expect(() => output.setHardState({ currentTerm: 2, votedFor: null })).toThrow('currentTerm never falls')
  })

  it('a batch of Raft core output throws if its commit index is set to a lower value than before', () => {
    const output = new Output()
    output.setCommitIndex(4)
    output.setCommitIndex(6)
    expect(output.commitIndex).toBe(6)
    expect(() => output.setCommitIndex(5)).toThrow('commitIndex never falls')
  })

  // Parity: R batch_msg_append
  it('a batch of Raft core output merges consecutive AppendEntries to one follower up to a size limit, but never across followers or terms', () => {
    const range = (first: number, last: number, extra = {}) => {
      const place = { prevLogIndex: first - 1, prevLogTerm: 1, first, last, leaderCommit: first }
      return { type: 'appendRange' as const, term: 1, addedAt: 0, ...place, ...extra }
    }
    const output = new Output()
    expect(output.pushRange('b', range(1, 2), 4)).toBe(false)
    expect(output.pushRange('c', range(1, 2), 4)).toBe(false)
    expect(output.pushRange('b', range(3, 4), 4)).toBe(true)
    expect(output.messages[0]).toMatchObject({
      to: 'b',
      message: { prevLogIndex: 0, first: 1, last: 4, leaderCommit: 3 },
    })
    expect(output.pushRange('b', range(5, 5), 4)).toBe(false)
    expect(output.pushRange('b', range(6, 6), 4)).toBe(true)
    expect(output.pushRange('b', range(7, 7, { term: 2 }), 4)).toBe(false)
    expect(output.pushRange('b', range(8, 8, { term: 2, addedAt: 9 }), 4)).toBe(false)
    expect(output.pushRange('c', range(3, 2), 4)).toBe(false)
    expect(output.pushRange('c', range(3, 3), 4)).toBe(false)
    expect(output.pushRange('c', range(5, 5), 4)).toBe(false)
  })

  it('a batch of Raft core output contains only one heartbeat per follower, even if several events triggered heartbeats', () => {
    const cluster = new CoreCluster()
    const { core, clock: now } = cluster.elect('a')
    const output = new Output()
    for (const id of [901, 902]) core?.step({ type: 'read', now, wallTime: 0, id, byLease: false }, output)
    core?.step({ type: 'peerStatus', now, peer: 'b', status: 'up' }, output)
    const beats = output.messages.filter(({ message }) => message.type === 'heartbeat')
    expect(beats.map(({ to }) => to).sort()).toEqual(['b', 'c'])
  })

  it('Output.isEmpty is true for a new Output, and after a tick with no effects', () => {
    expect(new Output().isEmpty).toBe(true)
    const cluster = new CoreCluster()
    const { core } = cluster.node('a')
    expect(core?.step({ type: 'tick', now: 1 }).isEmpty).toBe(true)
  })

  it('a batch of Raft core output does not count as empty, and so is not skipped, if any one of its fields is set', () => {
    const held = { index: 1, configuration: configurationOf(VOTERS) }
    const single: Partial<Output> = {
      append: { entries: entriesOf(1, 1), epoch: 0 },
      hardState: { currentTerm: 1, votedFor: null },
      leasePromiseMs: 1,
      messages: [{ to: 'b', message: heartbeat({ term: 1 }) }],
      messagesAfterPersist: [{ to: 'b', message: heartbeat({ term: 1 }) }],
      commitIndex: 1,
      compactTo: 1,
      reads: [{ type: 'retry', id: 1 }],
      results: [{ type: 'noLeader', id: 1 }],
      roles: [{ role: 'follower', previous: 'leader', term: 1, reason: '' }],
      transfers: [{ type: 'begun', id: 1, to: 'b' }],
      sendSnapshots: [{ to: 'b', term: 1, addedAt: 0, transfer: 1 }],
      snapshotAnswers: [{ from: 'b', transfer: 1, outcome: 'busy', offset: 0 }],
      chunks: [{ from: 'b', message: installSnapshot({ term: 1, transfer: 1, meta: metaOf(held) }) }],
      snapshotDecision: 'keep',
      installed: metaOf(held),
      changes: [{ type: 'retry', id: 1 }],
      replicas: [{ id: 1, count: 1 }],
      configuration: held,
      isFounded: true,
      leader: { id: null, term: 1 },
    }
    for (const [name, value] of Object.entries(single)) {
      expect(Object.assign(new Output(), { [name]: value }).isEmpty, name).toBe(false)
    }
  })

  it('a batch of Raft core output keeps the highest lease duration and compaction index set on it, and allows only one decision on a received snapshot', () => {
    const output = new Output()
    output.setLeasePromise(50)
    output.setLeasePromise(20)
    expect(output.leasePromiseMs).toBe(50)
    output.setCompactTo(3)
    output.setCompactTo(5)
    expect(output.compactTo).toBe(5)
    expect(() => output.setCompactTo(5)).toThrow('the base of the log only rises')
    output.setSnapshotDecision('keep')
    expect(() => output.setSnapshotDecision('keep')).toThrow('one snapshot is decided about at a time')
  })
})

const metaOf = ({ index, configuration }: { index: number; configuration: Configuration }) => ({
  lastIncludedIndex: index,
  lastIncludedTerm: 1,
  lastIncludedTimestamp: 0,
  configurationIndex: index,
  configuration,
})
