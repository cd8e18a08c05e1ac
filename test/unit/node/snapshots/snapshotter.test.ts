// Local snapshots: when a node takes one, what it contains, what runs concurrently, and what happens when it fails.
import { MemorySnapshotStore, type SnapshotMeta, type SnapshotSink } from 'helios-raft'
import { describe, expect, it } from 'vitest'
import { MAX_SNAPSHOT_CALLS } from '../../../../src/node/snapshots/snapshot-calls.js'
import { MAX_SNAPSHOT_RETRY_MS, SNAPSHOT_RETRY_MS } from '../../../../src/node/snapshots/snapshotter.js'
import { errorOf } from '../../../support/test-cluster.js'
import { ByteList, SingleNodeServer } from '../single-node-server.js'

const NEVER = { everyEntries: Number.POSITIVE_INFINITY, everyBytes: Number.POSITIVE_INFINITY, trailingEntries: 0 }

function gate(): { readonly opened: Promise<void>; readonly open: () => void } {
  let open = (): void => undefined
  const opened = new Promise<void>((resolve) => {
    open = resolve
  })
  return { opened, open: () => open() }
}

/** A snapshot store that fails at the step named by `failsAt`. */
class FailingStore extends MemorySnapshotStore {
  failsAt: 'create' | 'write' | 'commit' | null = null
  abortCount = 0

  override async create(meta: SnapshotMeta): Promise<SnapshotSink> {
    if (this.failsAt === 'create') throw new Error('no space')
    const sink = await super.create(meta)
    return {
      get writtenBytes() {
        return sink.writtenBytes
      },
      write: async (chunk) => {
        if (this.failsAt === 'write') throw new Error('no space')
        await sink.write(chunk)
      },
      commit: async () => {
        if (this.failsAt === 'commit') throw new Error('no space')
        return sink.commit()
      },
      abort: async () => {
        this.abortCount += 1
        await sink.abort()
      },
    }
  }
}

describe('takeSnapshot', () => {
  it('takeSnapshot accepts an async iterable whose next() returns plain results, as an array iterator does', async () => {
    const server = await new SingleNodeServer({ snapshot: { ...NEVER, everyEntries: 3 } }).start()
    const list = [Uint8Array.of(7), Uint8Array.of(8)]
    const chunks = { [Symbol.asyncIterator]: () => list[Symbol.iterator]() } as unknown as AsyncIterable<Uint8Array>
    server.machine.onSnapshot = () => chunks
    await server.propose(1, 2, 3)
    await server.settled(server.node.takeSnapshot())
    expect(await server.snapshotContent()).toEqual([7, 8])
    await server.node.stop()
  })

  // Parity: H UserSnapshot
  it("takeSnapshot resolves with the snapshot's metadata once it is durable", async () => {
    const server = await new SingleNodeServer({ snapshot: NEVER }).start()
    await server.propose(1, 2, 3)
    const events: unknown[] = []
    server.node.on('snapshot', (meta, origin) => events.push([meta, origin]))
    const taken = server.node.takeSnapshot()
    const statusWhenTaken = taken.then(() => server.node.status())
    const meta = await server.settled(taken)
    expect(await statusWhenTaken).toMatchObject({ snapshotIndex: 4, firstIndex: 5, lastIndex: 4 })
    const stored = await server.snapshotStore.latest()
    expect(stored?.meta).toEqual(meta)
    expect(await server.snapshotContent()).toEqual([1, 2, 3])
    expect(meta).toMatchObject({ lastIncludedIndex: 4, lastIncludedTerm: 1, configurationIndex: 0 })
    expect(meta.configuration.members.map((member) => member.id)).toEqual(['a'])
    const [last] = await server.logStore.read(4, 4, 1)
    expect([last, meta.lastIncludedTimestamp > 0]).toEqual([undefined, true])
    expect(events).toEqual([[meta, 'local']])
    expect(server.node.status()).toMatchObject({ snapshotIndex: 4, firstIndex: 5, lastIndex: 4 })
    await server.node.stop()
  })

  // Parity: M manual snapshot rules
  it('takeSnapshot returns the existing snapshot if nothing was applied since', async () => {
    const server = await new SingleNodeServer({ snapshot: NEVER }).start()
    await server.propose(1)
    const first = await server.settled(server.node.takeSnapshot())
    expect(await server.settled(server.node.takeSnapshot())).toEqual(first)
    expect(server.machine.snapshots).toHaveLength(1)
    await server.node.stop()
  })

  // Parity: M manual snapshot rules; W snapshot begin legality
  it('takeSnapshot joins a snapshot in progress, or takes another if entries were applied since it began', async () => {
    const server = await new SingleNodeServer({ snapshot: NEVER }).start()
    await server.propose(1)
    const { opened, open } = gate()
    server.machine.onChunk = () => opened
    const first = server.node.takeSnapshot()
    const same = server.node.takeSnapshot()
    await server.clock.run(1)
    await server.propose(2)
    const later = server.node.takeSnapshot()
    open()
    await server.clock.run(5)
    expect((await first).lastIncludedIndex).toBe(2)
    expect((await same).lastIncludedIndex).toBe(2)
    expect((await later).lastIncludedIndex).toBe(3)
    expect(server.machine.snapshots).toHaveLength(2)
    await server.node.stop()
  })

  // Parity: W snapshot begin legality
  it('takeSnapshot on a node that has applied no entry yet keeps waiting, and fails when it times out or the node stops', async () => {
    const server = new SingleNodeServer({ snapshot: NEVER, bootstrap: undefined })
    await server.start()
    const call = errorOf(server.node.takeSnapshot({ timeoutMs: 50 }))
    await server.clock.run(100)
    expect(await call).toMatchObject({ code: 'RAFT_TIMEOUT' })
    const pending = errorOf(server.node.takeSnapshot())
    await server.node.stop({ transferMs: 0 })
    expect(await pending).toMatchObject({ code: 'RAFT_STOPPED' })
    expect(await errorOf(server.node.takeSnapshot())).toMatchObject({ code: 'RAFT_STOPPED' })
  })

  it('takeSnapshot fails with RAFT_OVERLOADED beyond MAX_SNAPSHOT_CALLS pending calls', async () => {
    const server = new SingleNodeServer({ snapshot: NEVER, bootstrap: undefined })
    await server.start()
    const calls = Array.from({ length: MAX_SNAPSHOT_CALLS }, () => errorOf(server.node.takeSnapshot()))
    expect(await errorOf(server.node.takeSnapshot())).toMatchObject({ code: 'RAFT_OVERLOADED' })
    await server.node.stop({ transferMs: 0 })
    for (const error of await Promise.all(calls)) expect(error).toMatchObject({ code: 'RAFT_STOPPED' })
  })

  it('takeSnapshot rejects unknown options and an already aborted signal', async () => {
    const server = await new SingleNodeServer({ snapshot: NEVER }).start()
    const wrong = { deadline: 1 } as object
    expect(await errorOf(server.node.takeSnapshot(wrong))).toMatchObject({ code: 'RAFT_INVALID_OPTION' })
    const aborted = server.node.takeSnapshot({ signal: AbortSignal.abort() })
    expect(await errorOf(aborted)).toMatchObject({ code: 'RAFT_ABORTED' })
    await server.node.stop()
  })
})

describe('a snapshot in progress', () => {
  // Parity: O snapshot builds must not block append; O snapshot builds must not block apply
  it('a snapshot captures the state when its first chunk is requested, and applying continues while the rest is read (H52)', async () => {
    const server = await new SingleNodeServer({ snapshot: NEVER }).start()
    await server.propose(1, 2)
    const { opened, open } = gate()
    server.machine.onChunk = (at) => (at === 1 ? opened : undefined)
    const taken = server.node.takeSnapshot()
    await server.clock.run(1)
    await server.propose(3)
    expect(server.machine.values).toEqual([1, 2, 3])
    open()
    await server.settled(taken)
    expect(await server.snapshotContent()).toEqual([1, 2])
    expect(server.machine.snapshots).toHaveLength(1)
    await server.node.stop()
  })

  it('an async snapshot() blocks applying until it resolves, and its first chunk is read before the next entry is applied', async () => {
    const server = await new SingleNodeServer({ snapshot: NEVER }).start()
    await server.propose(1)
    const { opened, open } = gate()
    server.machine.onSnapshot = async (own) => {
      await opened
      return own()
    }
    const taken = server.node.takeSnapshot()
    await server.clock.run(5)
    const proposed = server.node.propose(Uint8Array.of(2))
    await server.clock.run(20)
    expect(server.machine.values).toEqual([1])
    const read = await server.settled(server.node.read(() => server.machine.values.length, { consistency: 'local' }))
    expect(read.value).toBe(1)
    open()
    await server.clock.run(5)
    expect((await proposed).result).toBe(2)
    expect((await taken).lastIncludedIndex).toBe(2)
    expect(await server.snapshotContent()).toEqual([1])
    await server.node.stop()
  })

  // Parity: W snapshot begin legality
  it('a snapshot does not begin while an entry is being applied', async () => {
    class SlowList extends ByteList {
      gate = gate()
      override readonly apply = (command: Uint8Array): number => {
        this.values.push(-1)
        return this.gate.opened.then(() => {
          this.values.pop()
          return this.values.push(command[0] ?? 0)
        }) as unknown as number
      }
    }
    const machine = new SlowList()
    const server = await new SingleNodeServer({ snapshot: NEVER, stateMachine: machine }).start()
    void server.node.propose(Uint8Array.of(7))
    await server.clock.run(5)
    const taken = server.node.takeSnapshot()
    await server.clock.run(5)
    expect(machine.snapshots).toEqual([])
    machine.gate.open()
    await server.clock.run(5)
    await taken
    expect(await server.snapshotContent()).toEqual([7])
    await server.node.stop()
  })

  it('stop() aborts a snapshot that is being written and discards the partial data, without waiting for a hung state machine', async () => {
    const store = new FailingStore()
    const server = await new SingleNodeServer({ snapshot: NEVER }, { snapshotStore: store }).start()
    await server.propose(1)
    server.machine.onChunk = () => new Promise(() => undefined)
    const taken = errorOf(server.node.takeSnapshot())
    await server.clock.run(5)
    await server.node.stop({ transferMs: 0 })
    expect(await taken).toMatchObject({ code: 'RAFT_STOPPED' })
    expect(server.machine.returnCount).toBe(1)
    expect(server.machine.snapshots[0]?.signal.aborted).toBe(true)
    expect(store.abortCount).toBe(1)
    expect(await store.latest()).toBeNull()
    expect(server.clock.timerCount).toBe(0)
  })
})

describe('the snapshot policy', () => {
  // Parity: H AutoSnapshot
  it('snapshot.everyEntries triggers a snapshot, and trailingEntries entries stay in the log', async () => {
    const server = await new SingleNodeServer({ snapshot: { everyEntries: 4, trailingEntries: 2 } }).start()
    await server.propose(1, 2)
    expect(server.node.status().snapshotIndex).toBe(0)
    await server.propose(3)
    expect(server.node.status()).toMatchObject({ snapshotIndex: 4, firstIndex: 3 })
    expect((await server.logStore.read(3, 9, 1_000)).map(({ index }) => index)).toEqual([3, 4])
    expect(await server.logStore.read(2, 9, 1_000)).toEqual([])
    await server.propose(4, 5, 6)
    expect(server.node.status().snapshotIndex).toBe(4)
    await server.propose(7)
    expect(server.node.status()).toMatchObject({ snapshotIndex: 8, firstIndex: 7 })
    await server.node.stop()
  })

  it('snapshot.everyBytes triggers a snapshot after that many payload bytes', async () => {
    const server = await new SingleNodeServer({ snapshot: { ...NEVER, everyBytes: 3 } }).start()
    await server.propose(1, 2)
    expect(server.node.status().snapshotIndex).toBe(0)
    await server.propose(3)
    expect(server.node.status().snapshotIndex).toBe(4)
    await server.node.stop()
  })

  it('with snapshot.everyEntries disabled, the default byte threshold triggers a snapshot, which is retried after a failure even without new writes', {
    tags: 'slow',
  }, async () => {
    const server = await new SingleNodeServer({ snapshot: { everyEntries: Number.POSITIVE_INFINITY } }).start()
    server.machine.onSnapshot = () => raise('broken')
    const megabytes = Array.from({ length: 5 }, () => new Uint8Array(1024 * 1024))
    for (let round = 0; round < 13; round++) await server.settled(server.node.proposeMany(megabytes))
    await server.clock.run(5)
    expect(server.machine.snapshots).toHaveLength(1)
    server.machine.onSnapshot = null
    await server.clock.run(SNAPSHOT_RETRY_MS + 100)
    expect(server.node.status().snapshotIndex).toBe(66)
    await server.node.stop()
  })

  it('snapshot.everyMs triggers snapshots 0.75 to 1.25 intervals apart, but only if entries were applied', {
    tags: 'slow',
  }, async () => {
    const server = await new SingleNodeServer({ snapshot: { ...NEVER, everyMs: 1_000 } }).start()
    const takenAt: number[] = []
    server.node.on('snapshot', () => takenAt.push(server.clock.now()))
    for (let round = 0; round < 80; round++) {
      await server.propose(round)
      await server.clock.run(125)
    }
    const gaps = takenAt.slice(1).map((at, place) => at - (takenAt[place] ?? 0))
    expect(takenAt.length).toBeGreaterThanOrEqual(7)
    for (const gap of gaps) expect(gap).toBeGreaterThanOrEqual(750)
    for (const gap of gaps) expect(gap).toBeLessThanOrEqual(1_250)
    const count = takenAt.length
    await server.clock.run(10_000)
    expect(takenAt.length).toBeLessThanOrEqual(count + 1)
    await server.node.stop()
  })

  it('trailingEntries: Infinity keeps the whole log', async () => {
    const server = await new SingleNodeServer({ snapshot: { everyEntries: 2, trailingEntries: Infinity } }).start()
    await server.propose(1, 2, 3)
    expect(server.node.status()).toMatchObject({ snapshotIndex: 4, firstIndex: 1 })
    await server.node.stop()
  })
})

describe('a snapshot that fails', () => {
  const cases: [string, (server: SingleNodeServer, store: FailingStore) => void, string][] = [
    ['snapshot() throws', ({ machine }) => (machine.onSnapshot = () => raise('broken')), 'RAFT_STATE_MACHINE'],
    [
      'snapshot() rejects',
      ({ machine }) => (machine.onSnapshot = () => Promise.reject(new Error('x'))),
      'RAFT_STATE_MACHINE',
    ],
    ['snapshot() returns no iterable', ({ machine }) => (machine.onSnapshot = () => 7 as never), 'RAFT_STATE_MACHINE'],
    [
      'the iterator throws',
      ({ machine }) => (machine.onChunk = (at) => (at === 1 ? raise('broken') : undefined)),
      'RAFT_STATE_MACHINE',
    ],
    ['a chunk is not a Uint8Array', ({ machine }) => (machine.onSnapshot = () => texts()), 'RAFT_STATE_MACHINE'],
    ['creating the sink fails', (_, store) => (store.failsAt = 'create'), 'RAFT_STORAGE'],
    ['a write fails', (_, store) => (store.failsAt = 'write'), 'RAFT_STORAGE'],
    ['the commit fails', (_, store) => (store.failsAt = 'commit'), 'RAFT_STORAGE'],
  ]

  it.each(cases)(
    'when %s, the snapshot fails with a warning, the log is kept and the node keeps running',
    async (_, breakIt, code) => {
      const store = new FailingStore()
      const server = await new SingleNodeServer({ snapshot: NEVER }, { snapshotStore: store }).start()
      await server.propose(1, 2)
      breakIt(server, store)
      const failed = errorOf(server.node.takeSnapshot())
      await server.clock.run(5)
      expect(await failed).toMatchObject({ code, outcome: 'rejected' })
      expect(server.logged('Snapshot failed')).toMatchObject([
        { level: 'warn', fields: { code, retryMs: SNAPSHOT_RETRY_MS } },
      ])
      expect(server.node.status()).toMatchObject({ snapshotIndex: 0, firstIndex: 1, role: 'leader' })
      await server.propose(3)
      server.machine.onSnapshot = null
      server.machine.onChunk = () => undefined
      store.failsAt = null
      const again = server.node.takeSnapshot()
      await server.clock.run(5)
      expect((await again).lastIncludedIndex).toBe(4)
      expect(await server.snapshotContent()).toEqual([1, 2, 3])
      await server.node.stop()
    },
  )

  it('a failed automatic snapshot is retried with exponential backoff, up to MAX_SNAPSHOT_RETRY_MS', {
    tags: 'slow',
  }, async () => {
    const server = await new SingleNodeServer({ snapshot: { ...NEVER, everyEntries: 2 } }).start()
    server.machine.onSnapshot = () => raise('broken')
    await server.propose(1)
    expect(server.machine.snapshots).toHaveLength(1)
    await server.propose(2, 3)
    await server.clock.run(SNAPSHOT_RETRY_MS - 100)
    expect(server.machine.snapshots).toHaveLength(1)
    await server.clock.run(200)
    expect(server.machine.snapshots).toHaveLength(2)
    await server.clock.run(2 * SNAPSHOT_RETRY_MS - 300)
    expect(server.machine.snapshots).toHaveLength(2)
    await server.clock.run(400)
    expect(server.machine.snapshots).toHaveLength(3)
    await server.clock.run(20 * MAX_SNAPSHOT_RETRY_MS)
    const { length } = server.machine.snapshots
    await server.clock.run(MAX_SNAPSHOT_RETRY_MS)
    expect(server.machine.snapshots.length - length).toBe(1)
    server.machine.onSnapshot = null
    await server.clock.run(MAX_SNAPSHOT_RETRY_MS)
    expect(server.node.status().snapshotIndex).toBe(4)
    await server.node.stop()
  })

  it("a failed snapshot calls return() on the state machine's iterator and aborts the sink", async () => {
    const store = new FailingStore()
    const server = await new SingleNodeServer({ snapshot: NEVER }, { snapshotStore: store }).start()
    await server.propose(1, 2)
    store.failsAt = 'write'
    const failed = errorOf(server.node.takeSnapshot())
    await server.clock.run(5)
    await failed
    expect([server.machine.returnCount, store.abortCount]).toEqual([1, 1])
    await server.node.stop()
  })
})

function raise(text: string): never {
  throw new Error(text)
}

async function* texts(): AsyncGenerator<Uint8Array> {
  yield 'text' as unknown as Uint8Array
}
