// Commands wait while a snapshot streams the live state (H52), and whatever ends that snapshot releases them.
import { buffer } from 'node:stream/consumers'
import {
  type Clock,
  combine,
  createStateMachine,
  MemorySnapshotStore,
  type RaftNodeOptions,
  type SnapshotContext,
  type SnapshotSink,
  type StateMachine,
} from 'helios-raft'
import { describe, expect, it } from 'vitest'
import { CHUNK_TIMEOUT_MS, SNAPSHOT_RETRY_MS } from '../../../../src/node/snapshots/snapshotter.js'
import { SILENT } from '../../../support/fake-runtime.js'
import { SlowState } from '../../../support/slow-snapshots.js'
import { bytes, TestCluster } from '../../../support/test-cluster.js'
import { SingleNodeServer } from '../single-node-server.js'

type Options = Partial<RaftNodeOptions<Uint8Array, number>>

const PATIENT = { timeoutMs: 600_000 }
const CHUNK_COUNT = 4
const ELECTION_TIMEOUT_MS = 1_000

const sleep = (clock: Clock, ms: number) => new Promise<void>((end) => void clock.schedule(clock.now() + ms, end))
const never = (): Promise<void> => new Promise(() => undefined)

/** Counts commands. Each chunk of its snapshot is the count at that moment. */
class LiveCounter implements StateMachine<Uint8Array, number> {
  concurrentSnapshots = false
  count = 0
  beforeChunk: (at: number) => unknown = () => undefined

  apply(): number {
    return ++this.count
  }

  async *snapshot(): AsyncGenerator<Uint8Array> {
    for (let at = 0; at < CHUNK_COUNT; at++) {
      await this.beforeChunk(at)
      yield Uint8Array.of(this.count)
    }
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    this.count = (await buffer(chunks)).at(-1) ?? 0
  }
}

/** A store in which the test decides when each call of one method continues, or lets it fail. */
class GatedStore extends MemorySnapshotStore {
  readonly gates: Partial<Record<'create' | 'write' | 'commit' | 'abort', () => Promise<void>>> = {}
  createCount = 0
  writeCount = 0

  override async create(...args: Parameters<MemorySnapshotStore['create']>): Promise<SnapshotSink> {
    this.createCount += 1
    await this.gates.create?.()
    const sink = await super.create(...args)
    const gated = async <T>(method: 'write' | 'commit' | 'abort', call: () => Promise<T>): Promise<T> => {
      await this.gates[method]?.()
      if (method === 'write') this.writeCount += 1
      return await call()
    }
    return {
      writtenBytes: 0,
      write: (chunk) => gated('write', () => sink.write(chunk)),
      commit: () => gated('commit', () => sink.commit()),
      abort: () => gated('abort', () => sink.abort()),
    }
  }
}

/** Starts a lone node that has applied one command. */
async function started() {
  const counter = new LiveCounter()
  const store = new GatedStore()
  const server = await new SingleNodeServer(
    { stateMachine: counter, electionTimeoutMs: ELECTION_TIMEOUT_MS },
    { snapshotStore: store },
  ).start()
  await server.propose(1)
  /** Begins a snapshot, and proposes a command after it. */
  const overlap = async () => {
    const taken = server.node.takeSnapshot(PATIENT).catch((error: unknown) => error)
    await server.clock.run(1)
    const proposed = server.node.propose(bytes(1), PATIENT).catch((error: unknown) => error)
    await server.clock.run(1)
    return { taken, proposed }
  }
  return { server, counter, store, clock: server.clock, overlap }
}

describe('a stream without concurrentSnapshots', () => {
  it.each(['returned', 'promised'])('a %s stream is stored chunk by chunk while commands wait (H52)', async (kind) => {
    const { server, counter, store, clock, overlap } = await started()
    const stream = counter.snapshot.bind(counter)
    if (kind === 'promised') Object.assign(counter, { snapshot: () => sleep(clock, 5).then(stream) })
    const writeCounts: number[] = []
    counter.beforeChunk = async () => {
      await sleep(clock, 10)
      writeCounts.push(store.writeCount)
    }
    await overlap()
    await clock.run(100)
    expect(await server.snapshotContent()).toEqual([1, 1, 1, 1])
    expect(writeCounts).toEqual([0, 1, 2, 3])
    expect(counter.count).toBe(2)
    await server.node.stop()
  })

  it('commands continue while the finished stream is committed, which has no time limit', async () => {
    const { server, counter, store, clock, overlap } = await started()
    store.gates.commit = () => sleep(clock, 2 * CHUNK_TIMEOUT_MS)
    const { taken } = await overlap()
    expect(counter.count).toBe(2)
    await clock.run(2 * CHUNK_TIMEOUT_MS)
    expect(await taken).toHaveProperty('lastIncludedIndex')
    await server.node.stop()
  })

  it('a local read runs while commands wait', async () => {
    const { server, counter, overlap } = await started()
    counter.beforeChunk = never
    await overlap()
    const read = await server.settled(server.node.read(() => counter.count, { consistency: 'local' }))
    expect(read).toMatchObject({ value: 1 })
    await server.clock.settled(server.node.stop(), { stepMs: 10, withinMs: CHUNK_TIMEOUT_MS / 2 })
  })

  it('a long snapshot is reported as one that holds commands, and not as a slow apply', async () => {
    const { server, counter, clock, overlap } = await started()
    counter.beforeChunk = () => sleep(clock, 8 * ELECTION_TIMEOUT_MS)
    await overlap()
    const impatient = server.node.propose(bytes(1), { timeoutMs: 9 * ELECTION_TIMEOUT_MS }).catch(String)
    await clock.run(40 * ELECTION_TIMEOUT_MS)
    expect(await impatient).toMatch(/without concurrentSnapshots has been streaming a snapshot/)
    const warnings = server.lines.filter(({ level }) => level === 'warn')
    expect(warnings.map(({ message }) => message)).toEqual(['Commands held during a snapshot'])
    await server.node.stop()
  })

  it('a stream that hangs releases the commands at the time limit, and is not stored', async () => {
    const { server, counter, clock, overlap } = await started()
    counter.beforeChunk = (at) => at === CHUNK_COUNT - 1 && sleep(clock, CHUNK_TIMEOUT_MS + 2_000)
    const { taken } = await overlap()
    await clock.run(CHUNK_TIMEOUT_MS - 500)
    expect(counter.count).toBe(1)
    await clock.run(3_000)
    expect(counter.count).toBe(2)
    expect(await taken).toMatchObject({ code: 'RAFT_STATE_MACHINE' })
    expect(await server.snapshotContent()).toEqual([])
    await server.node.stop()
  })

  it('a stream that awaits a proposal on its own node fails with the cause, and the command is applied', async () => {
    const { server, counter, clock, overlap } = await started()
    counter.beforeChunk = (at) => at === 1 && server.node.propose(bytes(1), { timeoutMs: 5_000 })
    const { taken } = await overlap()
    await clock.run(5_100)
    expect(String(await taken)).toMatch(/without concurrentSnapshots/)
    expect(counter.count).toBe(3)
    await server.node.stop()
  })

  it.each(['create', 'write'] as const)(
    'a store that stalls in %s releases the commands at the time limit',
    async (method) => {
      const { server, counter, store, clock, overlap } = await started()
      const stall = Promise.withResolvers<void>()
      store.gates[method] = () => stall.promise
      const { taken } = await overlap()
      await clock.run(CHUNK_TIMEOUT_MS - 500)
      expect(counter.count).toBe(1)
      await clock.run(1_000)
      expect(counter.count).toBe(2)
      expect(await taken).toMatchObject({ code: 'RAFT_STORAGE', message: expect.stringContaining("didn't answer") })

      const next = server.node.takeSnapshot(PATIENT)
      await clock.run(2 * SNAPSHOT_RETRY_MS)
      expect(store.createCount).toBe(1)
      stall.resolve()
      await server.settled(next)
      expect(await server.snapshotContent()).toEqual([2, 2, 2, 2])
      expect(server.logged('Snapshot failed')).toHaveLength(1)
      await server.node.stop()
    },
  )

  it('a store that fails releases the commands before it has discarded the snapshot', async () => {
    const { server, counter, store, clock, overlap } = await started()
    store.gates.write = () => Promise.reject(new Error('no space left on device'))
    store.gates.abort = () => sleep(clock, 1_000)
    const { taken } = await overlap()
    expect(counter.count).toBe(2)
    await clock.run(1_000)
    expect(await taken).toMatchObject({ code: 'RAFT_STORAGE' })
    await server.node.stop()
  })

  it('stop ends a node whose commands wait for a hung stream', async () => {
    const { server, counter, overlap } = await started()
    counter.beforeChunk = never
    const { taken, proposed } = await overlap()
    await server.clock.settled(server.node.stop(), { stepMs: 10, withinMs: CHUNK_TIMEOUT_MS / 2 })
    expect([await taken, await proposed]).toMatchObject([{ code: 'RAFT_STOPPED' }, { code: 'RAFT_STOPPED' }])
  })
})

it('with concurrentSnapshots, commands continue, and a slow store has no time limit', async () => {
  const { server, counter, store, clock, overlap } = await started()
  counter.concurrentSnapshots = true
  store.gates.create = () => sleep(clock, 2 * CHUNK_TIMEOUT_MS)
  const { taken } = await overlap()
  expect(counter.count).toBe(2)
  await clock.run(2 * CHUNK_TIMEOUT_MS)
  expect(await taken).toHaveProperty('lastIncludedIndex')
  await server.node.stop()
})

describe('three voters', () => {
  async function startedCluster(options: Options = {}) {
    const counters = new Map(['a', 'b', 'c'].map((id) => [id, new LiveCounter()]))
    const perNode = Object.fromEntries([...counters].map(([id, stateMachine]) => [id, { stateMachine }]))
    const cluster = await new TestCluster({
      options: { ...options, logger: SILENT, electionTimeoutMs: ELECTION_TIMEOUT_MS },
      perNode,
    }).start()
    await cluster.settled(cluster.leader.propose(bytes(1)))
    await cluster.runUntil(() => counters.values().every(({ count }) => count === 1))
    return { cluster, counters }
  }

  it('a leader keeps leading through a long snapshot, and hands over before its next one', async () => {
    const { cluster, counters } = await startedCluster()
    const { leader, clock } = cluster
    const { currentTerm } = leader.status()
    const ledAtChunks: boolean[] = []
    counters.get(leader.id)!.beforeChunk = async () => {
      await sleep(clock, 8 * ELECTION_TIMEOUT_MS)
      ledAtChunks.push(leader.isLeader)
    }
    const taken = leader.takeSnapshot(PATIENT)
    await clock.run(1)
    for (let count = 0; count < 20; count++) await cluster.settled(cluster.followers[0]!.propose(bytes(1)))
    expect(counters.get(leader.id)!.count).toBe(1)
    await cluster.settled(taken, 40 * ELECTION_TIMEOUT_MS)
    await clock.run(5 * ELECTION_TIMEOUT_MS)
    expect(leader.status()).toMatchObject({ role: 'leader', currentTerm })

    await cluster.settled(leader.takeSnapshot(PATIENT), 50 * ELECTION_TIMEOUT_MS)
    expect(ledAtChunks).toEqual([true, true, true, true, false, false, false, false])
    await cluster.stop()
  })

  it("the leader's snapshot replaces the state of a follower whose commands wait for a hung stream", async () => {
    const { cluster, counters } = await startedCluster({ snapshot: { trailingEntries: 0 } })
    const { leader, clock } = cluster
    const follower = cluster.followers[0]!
    const counter = counters.get(follower.id)!
    counter.beforeChunk = never
    const taken = follower.takeSnapshot(PATIENT)
    await clock.run(1)
    cluster.network.isolate(follower.id)
    await cluster.settled(leader.proposeMany([bytes(1), bytes(1)]))
    await clock.run(3 * ELECTION_TIMEOUT_MS)
    const { lastIncludedIndex } = await cluster.settled(leader.takeSnapshot())
    await cluster.runUntil(() => leader.status().firstIndex > lastIncludedIndex)
    cluster.network.heal()
    expect(await cluster.settled(taken, CHUNK_TIMEOUT_MS / 4)).toMatchObject({ lastIncludedIndex })
    expect(counter.count).toBe(3)
    await cluster.stop()
  })
})

describe('combined and wrapped state machines', () => {
  const CHUNK_MS = 100
  const plain = () => createStateMachine({ initialState: {}, apply: () => 0 })

  function slow(clock: Clock, concurrentSnapshots = false): LiveCounter {
    return Object.assign(new LiveCounter(), { concurrentSnapshots, beforeChunk: () => sleep(clock, CHUNK_MS) })
  }

  function onDisk(clock: Clock): SlowState {
    const state = new SlowState(clock)
    state.takesMs.snapshot = CHUNK_MS
    return state
  }

  function replaced(clock: Clock, machine: object): object {
    return Object.assign(machine, { snapshot: () => slow(clock).snapshot() })
  }

  /** Returns a wrapper with a stream of its own, which takes one chunk longer. */
  function wrapped(clock: Clock, inner: StateMachine<never, unknown>, passesFlag: boolean) {
    const { apply, version, disk, concurrentSnapshots } = inner
    return {
      apply,
      version,
      disk,
      ...(passesFlag && { concurrentSnapshots }),
      restore: inner.restore.bind(inner),
      async *snapshot(context: SnapshotContext) {
        yield* await inner.snapshot(context)
        await sleep(clock, CHUNK_MS)
      },
    }
  }

  // The first chunks of all parts are requested together, so each slow part after the first adds three chunks.
  it.each<[string, number, (clock: Clock) => object, string?]>([
    ['bytes', 0, () => Object.assign(new LiveCounter(), { snapshot: () => new Uint8Array(1) })],
    ['a state on disk', 0, onDisk],
    ['a copy of a plain state machine', 0, () => ({ ...plain() })],
    ['a copy with a stream of its own', 4, (clock) => ({ ...plain(), snapshot: () => slow(clock).snapshot() })],
    ['a plain state machine with a replaced stream', 4, (clock) => replaced(clock, plain())],
    ['an heir of a plain state machine', 4, (clock) => replaced(clock, Object.create(plain()) as object)],
    ['combined parts with a replaced stream', 4, (clock) => replaced(clock, combine({ a: plain() })), 'a'],
    [
      'a replaced stream that sets the flag',
      0,
      (clock) => Object.assign(replaced(clock, plain()), { concurrentSnapshots: true }),
    ],
    ['a wrapper that passes the flag on', 0, (clock) => wrapped(clock, plain(), true)],
    ["a wrapper that doesn't", 2, (clock) => wrapped(clock, plain(), false)],
    [
      'parts that all allow overlap',
      0,
      (clock) => combine({ a: slow(clock, true), b: plain(), c: onDisk(clock) }),
      'a',
    ],
    ['a live part before a concurrent one', 4, (clock) => combine({ a: slow(clock), b: slow(clock, true) }), 'a'],
    ['a live part after a concurrent one', 7, (clock) => combine({ a: slow(clock, true), b: slow(clock) }), 'a'],
    ['a live part beside a state on disk', 4, (clock) => combine({ a: onDisk(clock), b: slow(clock) }), 'a'],
    [
      'a nested live part',
      4,
      (clock) => combine({ a: plain(), b: combine({ c: slow(clock) }), d: slow(clock, true) }),
      'a',
    ],
    ['an adopted live part', 4, (clock) => combine({ a: slow(clock) }, { adopt: 'a' }), 'a'],
    ['an adopted concurrent part', 0, (clock) => combine({ a: slow(clock, true) }, { adopt: 'a' }), 'a'],
    ['wrapped concurrent parts', 0, (clock) => wrapped(clock, combine({ a: plain(), b: onDisk(clock) }), true), 'b'],
    [
      'a wrapped disk and live part',
      5,
      (clock) => wrapped(clock, combine({ a: onDisk(clock), b: slow(clock) }), true),
      'a',
    ],
  ])('the snapshot of %s holds commands for %i slow chunks', async (_, chunkCount, create, part) => {
    const snapshotStore = new GatedStore()
    const options: { -readonly [Key in keyof Options]: Options[Key] } = { codec: undefined }
    const server = new SingleNodeServer(options, { snapshotStore })
    const { clock } = server
    options.stateMachine = create(clock) as LiveCounter
    const node = server.createNode()
    await server.start()
    // No stream ends before this, so a wait for a fast one shows too.
    snapshotStore.gates.create = () => sleep(clock, CHUNK_MS)
    const command = (part === undefined ? 1 : { part, command: 1 }) as never
    await server.settled(node.propose(command))
    const taken = node.takeSnapshot(PATIENT)
    await clock.run(1)
    const beganAt = clock.now()
    await server.settled(node.propose(command))
    expect(Math.round((clock.now() - beganAt) / CHUNK_MS)).toBe(chunkCount)
    await clock.settled(taken, { stepMs: CHUNK_MS, withinMs: 10_000 })
    await node.stop()
  })
})
