// What a node does about the mistakes of a custom log store or snapshot store.
import {
  MemorySnapshotStore,
  recoverCluster,
  type RestoredLog,
  type SnapshotStore,
  type StoredSnapshot,
} from 'helios-raft'
import { ManualClock } from 'helios-raft/testing'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { Sha256 } from '../../../src/codec/sha256.js'
import { isCoveredBySnapshot } from '../../../src/node/snapshots/log-repair.js'
import { restore } from '../../../src/node/snapshots/restore-state.js'
import { readVerified } from '../../../src/node/snapshots/verified-read.js'
import { FileSnapshotStore } from '../../../src/stores/files/file-snapshot-store.js'
import { collect, metaAt } from '../../../src/testing/suites/snapshot-fixture.js'
import { SILENT } from '../../support/fake-runtime.js'
import { tempDirectory } from '../../support/temp-directory.js'
import { TestClock } from '../../support/test-cluster.js'
import { ByteList, SingleNodeServer } from './single-node-server.js'

const CORRUPTION = { code: 'RAFT_CORRUPTION' }
const CONTEXT = { consequence: 'nothing', onProgress: () => undefined }

/** Returns its snapshots unverified, with `changes` applied. */
class UnverifiedStore extends MemorySnapshotStore {
  changes: Partial<StoredSnapshot> = {}

  override async latest(): Promise<StoredSnapshot | null> {
    const stored = await super.latest()
    if (stored === null) return null
    const { meta, sizeBytes, digest } = stored
    return { meta, sizeBytes, digest, read: (offset) => stored.read(offset), ...this.changes }
  }
}

async function* chunksOf(...bytes: number[]): AsyncGenerator<Uint8Array> {
  for (const byte of bytes) yield Uint8Array.of(byte)
}

async function snapshotIn(store: SnapshotStore, chunks: readonly Uint8Array[]): Promise<StoredSnapshot> {
  onTestFinished(() => store.close())
  const sink = await store.create(metaAt(5))
  for (const chunk of chunks) await sink.write(chunk)
  await sink.commit()
  return (await store.latest())!
}

function started(...given: ConstructorParameters<typeof SingleNodeServer>): Promise<SingleNodeServer> {
  const server = new SingleNodeServer(...given)
  onTestFinished(() => server.node.stop())
  return server.start()
}

/** Starts a node with a snapshot of 1, 2, 3, and then changes what its store returns. */
async function withSnapshot(trailingEntries: number, changes: Partial<StoredSnapshot>): Promise<SingleNodeServer> {
  const snapshotStore = new UnverifiedStore()
  const server = await started({ snapshot: { trailingEntries } }, { snapshotStore })
  await server.propose(1, 2, 3)
  await server.settled(server.node.takeSnapshot())
  snapshotStore.changes = changes
  return server
}

describe('a snapshot store that verifies nothing', () => {
  const flipped = { read: () => chunksOf(9, 2, 3) }

  it.each([
    ['has a flipped bit', [9, 2, 3]],
    ['is cut short', [1, 2]],
    ['is too long', [1, 2, 3, 4]],
    ['is empty', []],
  ])('a node replays its complete log onto an empty state if its snapshot %s', async (_, bytes) => {
    const server = await withSnapshot(100, { read: () => chunksOf(...bytes) })
    await server.restart()
    expect(server.machine.restored).toEqual([])
    expect(server.machine.values).toEqual([1, 2, 3])
  })

  it('a restore that fills the state while it streams sees nothing of a damaged snapshot that the log replaces', async () => {
    const server = await withSnapshot(100, { read: () => chunksOf(...Array<number>(100).fill(9)) })
    await server.node.stop()
    server.createNode()
    server.machine.restore = async (chunks) => {
      for await (const chunk of chunks) server.machine.values.push(...chunk)
    }
    await server.start()
    expect(server.machine.values).toEqual([1, 2, 3])
  })

  it('a node with a compacted log refuses to start from a damaged snapshot, and names the store', async () => {
    const server = await withSnapshot(0, flipped)
    await expect(server.restart()).rejects.toThrow(/snapshot store returned a damaged.*testSnapshotStore/)
  })

  it('the last chunk of a damaged snapshot never reaches its reader', async () => {
    const { snapshotStore } = await withSnapshot(0, flipped)
    const chunks = readVerified((await snapshotStore.latest())!)[Symbol.asyncIterator]()
    await chunks.next()
    await chunks.next()
    await expect(chunks.next()).rejects.toMatchObject(CORRUPTION)
  })

  it('a backup of a damaged snapshot fails', async () => {
    const server = await withSnapshot(0, flipped)
    await expect(server.settled(collect(server.node.backup()))).rejects.toMatchObject(CORRUPTION)
  })

  it('a damaged snapshot is no reason to discard damaged log entries', async () => {
    const { snapshotStore } = await withSnapshot(0, flipped)
    expect(await isCoveredBySnapshot(snapshotStore, 1)).toBe(false)
  })

  it('recoverCluster refuses a survivor with a damaged snapshot', async () => {
    const { node, logStore, snapshotStore } = await withSnapshot(0, flipped)
    await node.stop()
    const member = { id: 'a', address: 'a:1' }
    await expect(recoverCluster({ logStore, snapshotStore, member })).rejects.toMatchObject(CORRUPTION)
  })

  it.each([0, 1, 3, 100])('an intact snapshot of 3 bytes is restored if its sizeBytes is %i', async (sizeBytes) => {
    const server = await withSnapshot(0, { sizeBytes })
    await server.restart()
    expect(server.machine.values).toEqual([1, 2, 3])
  })

  it.each([new Uint8Array(20), 'f'.repeat(32), undefined])(
    'a snapshot whose digest is not 32 bytes is restored, with one warning per node (%#)',
    async (digest) => {
      const { snapshotStore } = await withSnapshot(0, { digest: digest as Uint8Array })
      const logger = { ...SILENT, warn: vi.fn() }
      const options = { id: 'a', clock: new TestClock(), logger, stateMachine: new ByteList() }
      for (let count = 0; count < 2; count++) await restore(options as never, (await snapshotStore.latest())!, CONTEXT)
      expect(options.stateMachine.values).toEqual([1, 2, 3])
      expect(logger.warn.mock.calls).toEqual([[{ node: 'a' }, expect.stringContaining('return the SHA-256')]])
    },
  )
})

it('a node with a compacted log and no snapshot refuses to start', async () => {
  const server = await withSnapshot(0, {})
  server.snapshotStore.latest = () => Promise.resolve(null)
  await expect(server.restart()).rejects.toThrow(/there is no snapshot/)
})

describe('the cost of a restore', () => {
  it.each([
    ['MemorySnapshotStore', () => new MemorySnapshotStore()],
    ['FileSnapshotStore', () => new FileSnapshotStore({ directory: tempDirectory() })],
  ])('the node does not hash a snapshot from %s again', async (_, create) => {
    const snapshot = await snapshotIn(create(), [Uint8Array.of(1)])
    const update = vi.spyOn(Sha256.prototype, 'update')
    onTestFinished(() => update.mockRestore())
    await collect(readVerified(snapshot))
    expect(update).not.toHaveBeenCalled()
  })

  it.each([MemorySnapshotStore, UnverifiedStore])(
    'a long restore from a synchronous store yields to the event loop, although the clock is stopped (%#)',
    async (Store) => {
      const snapshot = await snapshotIn(new Store(), Array(24).fill(new Uint8Array(64 * 1024)))
      const stateMachine = { apply() {}, async *snapshot() {}, restore: vi.fn().mockImplementation(collect) }
      const otherWork = vi.fn()
      setImmediate(otherWork)
      await restore({ id: 'a', clock: new TestClock(), logger: SILENT, stateMachine }, snapshot, CONTEXT)
      expect(otherWork).toHaveBeenCalled()
    },
  )

  it('no time passes on a ManualClock that settles a long restore', async () => {
    const snapshot = await snapshotIn(new MemorySnapshotStore(), Array(8).fill(new Uint8Array(1024 * 1024)))
    const stateMachine = { apply() {}, async *snapshot() {}, restore: vi.fn().mockImplementation(collect) }
    const clock = new ManualClock()
    await clock.settle(restore({ id: 'a', clock, logger: SILENT, stateMachine }, snapshot, CONTEXT))
    expect(clock.now()).toBe(0)
  })
})

describe('an inconsistent log from open', () => {
  const run = (first: number, term: number) => ({ first, term })

  async function restartWith(changes: object): Promise<SingleNodeServer> {
    const server = await started()
    await server.propose(1, 2, 3)
    const open = server.logStore.open.bind(server.logStore)
    server.logStore.open = async (): Promise<RestoredLog> => ({ ...(await open()), ...changes })
    return await server.restart()
  }

  it.each([
    ['not an integer', { lastIndex: '4' }],
    ['impossible', { firstIndex: 0 }],
    ['impossible', { firstIndex: 9 }],
    ['no term for the first', { termRuns: [] }],
    ['no term for the first', { termRuns: [run(2, 1)] }],
    ['termRuns that are out of order or beyond', { termRuns: [run(1, 1), run(9, 1)] }],
    ['configurations that are out of order', { configurations: [{ index: 3 }, { index: 2 }] }],
    ['terms decrease', { termRuns: [run(1, 2), run(3, 1)] }],
    ['terms decrease', { previousTerm: 2 }],
  ])("a start blames the log store with '%s' if open returns %j", async (problem, changes) => {
    const message = expect.stringMatching(new RegExp(`^the log store .*${problem}.*testLogStore`))
    await expect(restartWith(changes)).rejects.toMatchObject({ ...CORRUPTION, message })
  })

  it.each([
    ['a term run twice', { termRuns: [run(1, 1), run(2, 1)] }],
    ['null as the term before its first entry', { previousTerm: null }],
  ])('a node starts on a log store that reports %s', async (_, changes) => {
    const server = await restartWith(changes)
    expect(server.machine.values).toEqual([1, 2, 3])
  })
})
