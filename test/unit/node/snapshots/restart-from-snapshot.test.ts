// Starting on stores that contain a snapshot: the state machine, log, log time and configuration resume from it, and
// inconsistent stores are rejected.
import { MemoryLogStore, MemorySnapshotStore, type LogWrite, type SnapshotMeta, type StoredSnapshot } from 'helios-raft'
import { RaftError } from 'helios-raft'
import { describe, expect, it } from 'vitest'
import { errorOf } from '../../../support/test-cluster.js'
import { SNAPSHOT_RETRY_MS } from '../../../../src/node/snapshots/snapshotter.js'
import { builtInReads } from '../../../../src/base/store-traits.js'
import { SingleNodeServer } from '../single-node-server.js'

const NEVER = { everyEntries: Number.POSITIVE_INFINITY, everyBytes: Number.POSITIVE_INFINITY }
const ALL = { ...NEVER, trailingEntries: 0 }
const KEEP = { ...NEVER, trailingEntries: 1_000 }

const metaOf = (lastIncludedIndex: number, lastIncludedTerm: number): SnapshotMeta => ({
  lastIncludedIndex,
  lastIncludedTerm,
  lastIncludedTimestamp: 1_900_000_000_000,
  configuration: { members: [{ id: 'a', address: 'a:1', suffrage: 'voter' }], votersOutgoing: [] },
  configurationIndex: 0,
})

/** Stores a snapshot as if another node had sent it. */
async function put(store: MemorySnapshotStore, meta: SnapshotMeta, ...values: number[]): Promise<void> {
  const sink = await store.create(meta)
  for (const value of values) await sink.write(Uint8Array.of(value))
  await sink.commit()
}

/** A log store that records every write. */
class RecordingLogStore extends MemoryLogStore {
  readonly writes: LogWrite[] = []

  override async write(batch: LogWrite): Promise<void> {
    this.writes.push(batch)
    await super.write(batch)
  }
}

/** A snapshot store whose latest snapshot can be made corrupt, in its header or in its content. */
class DamagedStore extends MemorySnapshotStore {
  damage: 'none' | 'latest' | 'content' = 'none'

  override async latest(): Promise<StoredSnapshot | null> {
    const latest = await super.latest()
    const damaged = new RaftError('RAFT_CORRUPTION', 'the snapshot is damaged')
    if (this.damage === 'latest') throw damaged
    if (latest === null || this.damage === 'none') return latest
    const { meta, sizeBytes, digest } = latest
    async function* read(): AsyncGenerator<Uint8Array> {
      yield new Uint8Array(64).fill(99)
      throw damaged
    }
    // Stands for a built-in store. A custom one's snapshot would be verified before the restore.
    builtInReads.set(read, 'asynchronous')
    return { meta, sizeBytes, digest, read }
  }
}

describe('restarting from a snapshot', () => {
  // Parity: E Node RestartFromSnapshot; M Persistence: snapshot; H RestoreCommittedLogs
  it('a restart restores the snapshot, then applies only the entries after it', async () => {
    const server = await new SingleNodeServer({ snapshot: ALL }).start()
    await server.propose(1, 2)
    const meta = await server.settled(server.node.takeSnapshot())
    await server.propose(3)
    await server.restart()
    expect(server.machine.restored).toEqual([meta])
    expect(server.machine.values).toEqual([1, 2, 3])
    expect(server.node.status()).toMatchObject({ firstIndex: 4, snapshotIndex: 3, lastApplied: 5 })
    await server.propose(4)
    expect(server.machine.values).toEqual([1, 2, 3, 4])
    await server.node.stop()
  })

  it('a restart does not reapply trailing entries that the snapshot already covers', async () => {
    const server = await new SingleNodeServer({ snapshot: KEEP }).start()
    await server.propose(1, 2)
    await server.settled(server.node.takeSnapshot())
    await server.restart()
    expect(server.machine.values).toEqual([1, 2])
    expect(server.node.status()).toMatchObject({ firstIndex: 1, snapshotIndex: 3 })
    await server.node.stop()
  })

  // Parity: H SnapshotRestore; O t20_startup_snapshot
  it('a node restarts repeatedly from a snapshot with a fully compacted log', async () => {
    const server = await new SingleNodeServer({ snapshot: ALL }).start()
    await server.propose(1, 2)
    await server.settled(server.node.takeSnapshot())
    for (let round = 0; round < 3; round++) await server.restart()
    expect(server.machine.values).toEqual([1, 2])
    await server.propose(3)
    const taken = await server.settled(server.node.takeSnapshot())
    expect(taken.lastIncludedIndex).toBe(7)
    await server.restart()
    expect(server.machine.values).toEqual([1, 2, 3])
    await server.node.stop()
  })

  it('takeSnapshot returns the snapshot that the node started from if nothing was applied since', async () => {
    const server = new SingleNodeServer({ snapshot: ALL, bootstrap: undefined })
    await put(server.snapshotStore, { ...metaOf(5, 0), configuration: twoVoters() }, 1)
    await server.start()
    expect(await server.settled(server.node.takeSnapshot())).toMatchObject({ lastIncludedIndex: 5 })
    expect(server.machine.snapshots).toEqual([])
    await server.node.stop()
  })

  it("after a restart, entry timestamps continue from the snapshot's timestamp, even if the wall clock is earlier (H127)", async () => {
    const server = new SingleNodeServer({ snapshot: ALL })
    await put(server.snapshotStore, metaOf(5, 0), 1, 2)
    await server.start()
    await server.propose(3)
    const [noop, entry] = await server.logStore.read(6, 7, 100)
    expect(noop?.timestamp).toBe(1_900_000_000_000)
    expect(entry?.timestamp).toBeGreaterThanOrEqual(1_900_000_000_000)
    expect(entry?.timestamp).toBeLessThan(1_900_000_001_000)
    await server.node.stop()
  })

  it('a node takes its configuration from the snapshot, even without a bootstrap list', async () => {
    const server = new SingleNodeServer({ snapshot: ALL, bootstrap: undefined })
    await put(server.snapshotStore, { ...metaOf(5, 0), configuration: twoVoters(), configurationIndex: 3 }, 1)
    const heard: unknown[] = []
    server.node.on('configuration', (configuration, index) => heard.push([configuration, index]))
    await server.start()
    expect(heard).toEqual([[twoVoters(), 3]])
    expect(server.node.status().configuration).toEqual(twoVoters())
    await server.node.stop()
  })
})

describe('reconciling log and snapshot at startup', () => {
  it('startup resets a log that ends before the snapshot, in the same write that increments the boot count', async () => {
    const logStore = new RecordingLogStore()
    const server = await new SingleNodeServer({ snapshot: KEEP }, { logStore }).start()
    await server.propose(1, 2)
    await server.node.stop()
    await put(server.snapshotStore, metaOf(9, 1), 7, 8, 9)
    logStore.writes.length = 0
    server.createNode()
    await server.node.start()
    expect(logStore.writes).toMatchObject([{ resetTo: { index: 9, term: 1 }, identity: { bootCount: 2 } }])
    expect(server.machine.values).toEqual([7, 8, 9])
    expect(server.node.status()).toMatchObject({ firstIndex: 10, lastIndex: 9, commitIndex: 9, lastApplied: 9 })
    await server.clock.run(10)
    await server.propose(10)
    expect(server.machine.values).toEqual([7, 8, 9, 10])
    await server.node.stop()
  })

  it("startup resets a log that has a conflicting entry at the snapshot's last index", async () => {
    const logStore = new MemoryLogStore()
    await logStore.open()
    const data = Uint8Array.of(5)
    const entries = [1, 2, 3].map((index) => ({ index, term: 1, type: 'command' as const, timestamp: 1, data }))
    await logStore.write({ hardState: { currentTerm: 2, votedFor: null }, entries })
    await logStore.close()
    const server = new SingleNodeServer({ snapshot: KEEP }, { logStore })
    await put(server.snapshotStore, metaOf(2, 2), 7)
    await server.start()
    expect(server.machine.values).toEqual([7])
    expect(server.node.status()).toMatchObject({ firstIndex: 3, lastIndex: 3, currentTerm: 3 })
    await server.node.stop()
  })

  // Parity: H RestoreSnapshotOnStartup_Monotonic; C load.* overlapping snapshot
  it("startup keeps a log that contains the snapshot's last entry, including the entries after it", async () => {
    const logStore = new RecordingLogStore()
    const server = await new SingleNodeServer({ snapshot: KEEP }, { logStore }).start()
    await server.propose(1, 2, 3)
    await server.node.stop()
    await put(server.snapshotStore, metaOf(3, 1), 7)
    logStore.writes.length = 0
    server.createNode()
    await server.node.start()
    expect(logStore.writes.some(({ resetTo }) => resetTo !== undefined)).toBe(false)
    await server.clock.run(10)
    expect(server.machine.values).toEqual([7, 3])
    await server.node.stop()
  })

  // Parity: C load.* bad index
  it.each(['none', 'an older one'])(
    'startup fails with RAFT_CORRUPTION on a gap between the snapshot (%s) and the log',
    async (which) => {
      const server = await new SingleNodeServer({ snapshot: ALL }).start()
      await server.propose(1, 2)
      await server.settled(server.node.takeSnapshot())
      await server.node.stop()
      const snapshotStore = new MemorySnapshotStore()
      if (which !== 'none') await put(snapshotStore, metaOf(2, 1), 1)
      const again = new SingleNodeServer({}, { logStore: server.logStore, snapshotStore })
      const error = await errorOf(again.node.start())
      expect(error).toMatchObject({ code: 'RAFT_CORRUPTION' })
      expect(error.message).toContain('the log begins at index 4')
      expect(error.message).toMatch(
        /once the other voters have a leader, remove the member, and add it again with a new, empty directory; if they can't/,
      )
      expect(again.machine.restored).toEqual([])
    },
  )

  it("startup fails with RAFT_CORRUPTION if the snapshot's term is higher than the stored currentTerm", async () => {
    const server = await new SingleNodeServer().start()
    await server.propose(1)
    await server.node.stop()
    await put(server.snapshotStore, metaOf(9, 4), 1)
    server.createNode()
    expect(await errorOf(server.node.start())).toMatchObject({ code: 'RAFT_CORRUPTION' })
  })
})

describe('a corrupt snapshot at startup', () => {
  it.each(['latest', 'content'] as const)(
    'a corrupt snapshot (%s) fails the start if the log was compacted',
    async (damage) => {
      const snapshotStore = new DamagedStore()
      const server = await new SingleNodeServer({ snapshot: ALL }, { snapshotStore }).start()
      await server.propose(1, 2)
      await server.settled(server.node.takeSnapshot())
      await server.node.stop()
      snapshotStore.damage = damage
      server.createNode()
      expect(await errorOf(server.node.start())).toMatchObject({ code: 'RAFT_CORRUPTION' })
      expect(server.machine.values).toEqual([])
    },
  )

  it.each(['latest', 'content'] as const)(
    'a node with a corrupt snapshot (%s) replays the whole log if it is still complete',
    async (damage) => {
      const snapshotStore = new DamagedStore()
      const server = await new SingleNodeServer({ snapshot: KEEP }, { snapshotStore }).start()
      await server.propose(1, 2)
      await server.settled(server.node.takeSnapshot())
      snapshotStore.damage = damage
      await server.restart()
      expect(server.machine.values).toEqual([1, 2])
      expect(server.logged('Snapshot damaged, replaying the whole log')).toHaveLength(1)
      snapshotStore.damage = 'none'
      const meta = await server.settled(server.node.takeSnapshot())
      expect(meta.lastIncludedIndex).toBe(4)
      await server.node.stop()
    },
  )

  it.each(['latest', 'content'] as const)(
    'an idle node replaces a corrupt snapshot (%s) once, after it has replayed the log',
    async (damage) => {
      const snapshotStore = new DamagedStore()
      const server = await new SingleNodeServer({ snapshot: KEEP }, { snapshotStore }).start()
      await server.propose(1, 2)
      const damaged = await server.settled(server.node.takeSnapshot())
      await server.node.stop()
      snapshotStore.damage = damage
      server.createNode()
      const create = snapshotStore.create.bind(snapshotStore)
      const created: number[] = []
      snapshotStore.create = (meta) => {
        snapshotStore.damage = 'none'
        created.push(meta.lastIncludedIndex)
        return create(meta)
      }
      await server.start()
      await server.clock.run(3 * SNAPSHOT_RETRY_MS)
      expect(created).toEqual([damaged.lastIncludedIndex])
      expect(server.node.status().snapshotIndex).toBe(damaged.lastIncludedIndex)
      await server.node.stop()
    },
  )

  it.each(['latest', 'content'] as const)(
    'after starting with a corrupt snapshot (%s), a node does not compact its log until it has a snapshot with a higher index (H53, H60)',
    async (damage) => {
      const snapshotStore = new DamagedStore()
      const logStore = new MemoryLogStore()
      const server = await new SingleNodeServer({ snapshot: KEEP }, { snapshotStore, logStore }).start()
      await server.propose(1, 2, 3, 4, 5, 6)
      const damaged = await server.settled(server.node.takeSnapshot())
      await server.node.stop()
      snapshotStore.damage = damage
      const eager = new SingleNodeServer(
        { snapshot: { everyEntries: 2, trailingEntries: 0 } },
        { snapshotStore, logStore },
      )
      const taken: number[] = []
      eager.node.on('snapshot', ({ lastIncludedIndex }) => taken.push(lastIncludedIndex))
      await eager.start()
      expect(eager.machine.values).toEqual([1, 2, 3, 4, 5, 6])
      expect(eager.machine.snapshots[0]?.index).toBeLessThan(damaged.lastIncludedIndex)
      expect(eager.logged('Snapshot failed').length).toBeGreaterThan(0)
      expect(eager.node.status()).toMatchObject({ firstIndex: 1, snapshotIndex: 0 })
      await eager.clock.run(SNAPSHOT_RETRY_MS)
      snapshotStore.damage = 'none'
      await eager.propose(7, 8)
      await eager.clock.run(3 * SNAPSHOT_RETRY_MS)
      expect(taken.length).toBeGreaterThan(0)
      expect(Math.min(...taken)).toBeGreaterThan(damaged.lastIncludedIndex)
      expect(eager.node.status().firstIndex).toBeGreaterThan(damaged.lastIncludedIndex)
      await eager.node.stop()
    },
  )

  it('a failing restore() is reported as RAFT_STATE_MACHINE, not as a corrupt snapshot', async () => {
    const server = await new SingleNodeServer({ snapshot: KEEP }).start()
    await server.propose(1)
    await server.settled(server.node.takeSnapshot())
    await server.node.stop()
    server.createNode()
    server.machine.restore = () => Promise.reject(new Error('too old'))
    const error = await errorOf(server.node.start())
    expect(error).toMatchObject({ code: 'RAFT_STATE_MACHINE' })
    expect(error.message).toContain('too old')
    server.createNode()
    await server.start()
    expect(server.machine.values).toEqual([1])
    await server.node.stop()
  })

  it('startup fails on a corrupt snapshot even if restore() swallows the read error', async () => {
    const snapshotStore = new DamagedStore()
    const server = await new SingleNodeServer({ snapshot: KEEP }, { snapshotStore }).start()
    await server.propose(1)
    await server.settled(server.node.takeSnapshot())
    await server.node.stop()
    snapshotStore.damage = 'content'
    server.createNode()
    const { machine } = server
    machine.restore = async (chunks) => {
      try {
        for await (const chunk of chunks) machine.values.push(...chunk)
      } catch {
        // Treat the error as the end of the stream.
      }
    }
    expect(await errorOf(server.node.start())).toMatchObject({ code: 'RAFT_STATE_MACHINE' })
  })

  it('startup fails on a corrupt snapshot even if restore() does not read to the end', async () => {
    const snapshotStore = new DamagedStore()
    const server = await new SingleNodeServer({ snapshot: KEEP }, { snapshotStore }).start()
    await server.propose(1)
    await server.settled(server.node.takeSnapshot())
    await server.node.stop()
    snapshotStore.damage = 'content'
    const startReading = async (breaksOff: boolean) => {
      server.createNode()
      const { machine } = server
      machine.restore = async (chunks) => {
        const iterator = chunks[Symbol.asyncIterator]()
        machine.values.push(...((await iterator.next()).value as Uint8Array))
        if (breaksOff) await iterator.return?.()
      }
      return errorOf(server.node.start())
    }
    for (const breaksOff of [true, false]) {
      const error = await startReading(breaksOff)
      expect(error).toMatchObject({ code: 'RAFT_STATE_MACHINE', cause: { code: 'RAFT_CORRUPTION' } })
      expect(error.message).toContain('did not read to the end, and the snapshot is damaged')
    }
    snapshotStore.damage = 'none'
    await server.restart()
    expect(server.machine.values).toEqual([1])
    await server.node.stop()
  })
})

function twoVoters(): SnapshotMeta['configuration'] {
  const members = ['a', 'b'].map((id) => ({ id, address: `${id}:1`, suffrage: 'voter' as const }))
  return { members, votersOutgoing: [] }
}
