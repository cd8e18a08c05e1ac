// A node refuses a durable log beside snapshots in memory, and reports an unsafe location.
import { mkdtemp, rm } from 'node:fs/promises'
import { MemoryLogStore, MemorySnapshotStore, restoreBackup } from 'helios-raft'
import { walStorage } from 'helios-raft/wal'
import { expect, it, onTestFinished } from 'vitest'
import { Counter } from '../../support/counter.js'
import { has } from '../../support/facilities.js'
import { tempDirectory } from '../../support/temp-directory.js'
import { createRestarts } from './replicated/restarts.js'

const REFUSAL = {
  code: 'RAFT_INVALID_OPTION',
  message: expect.stringContaining('replace MemorySnapshotStore with FileSnapshotStore') as unknown,
}

function volatileStores(directory: string = tempDirectory()) {
  return { logStore: walStorage({ directory }).logStore, snapshotStore: new MemorySnapshotStore() }
}

/** A log that gives no sign of where it is stored. */
function customLog(): MemoryLogStore {
  const inner = new MemoryLogStore()
  const names = ['open', 'write', 'read', 'compact', 'close'] as const
  return Object.fromEntries(names.map((name) => [name, inner[name].bind(inner)])) as never
}

it('a log on disk with snapshots in memory is refused at each attempt, and its data stays', {
  tags: 'slow',
}, async () => {
  const { run } = createRestarts()
  const directory = tempDirectory()
  await run(new Counter(), 100, walStorage({ directory }))
  const stores = volatileStores(directory)
  for (const by of [1, 2]) await expect(run(new Counter(), by, stores)).rejects.toMatchObject(REFUSAL)
  expect(await run(new Counter(), 1, walStorage({ directory }))).toBe(101)
})

it.each([
  {},
  { everyEntries: Infinity, everyBytes: Infinity },
  { trailingEntries: Infinity, trailingBytes: 1_000_000 },
])('snapshots in memory are refused at the first start if the policy %o lets the log shrink', async (snapshot) => {
  const { start } = createRestarts()
  await expect(start(new Counter(), { ...volatileStores(), snapshot })).rejects.toMatchObject(REFUSAL)
})

it('snapshots in memory are accepted if the policy keeps the whole log', { tags: 'slow' }, async () => {
  const { start } = createRestarts()
  const directory = tempDirectory()
  for (const total of [100, 200]) {
    const node = await start(new Counter(), { ...volatileStores(directory), snapshot: { trailingEntries: Infinity } })
    expect((await node.propose(100)).result).toBe(total)
    await node.takeSnapshot()
    await node.stop()
  }
})

it('new snapshots in memory are accepted beside a used MemoryLogStore', async () => {
  const { run } = createRestarts()
  await run(new Counter(), 100)
  expect(await run(new Counter(), 1, { snapshotStore: new MemorySnapshotStore() })).toBe(101)
})

it('a custom log is refused only once a new store object finds its data', async () => {
  const { run } = createRestarts()
  const logStore = customLog()
  const snapshotStore = () => new MemorySnapshotStore()
  for (const total of [1, 2]) {
    expect(await run(new Counter(), 1, { logStore, snapshotStore: snapshotStore() })).toBe(total)
  }
  const reopened = { logStore: Object.create(logStore) as object, snapshotStore: snapshotStore() }
  await expect(run(new Counter(), 1, reopened)).rejects.toMatchObject(REFUSAL)
})

it('a backup that was restored into snapshots in memory starts, unless the log is on disk', {
  tags: 'slow',
}, async () => {
  const { start, run } = createRestarts()
  const node = await start(new Counter())
  await node.propose(100)
  async function restoredInto(stores: ReturnType<typeof volatileStores>): Promise<object> {
    await restoreBackup({ backup: node.backup(), member: { id: 'a', address: 'a' }, ...stores })
    return { ...stores, bootstrap: undefined }
  }
  const inMemory = await restoredInto({ logStore: customLog() as never, snapshotStore: new MemorySnapshotStore() })
  expect(await run(new Counter(), 1, inMemory)).toBe(101)
  await expect(start(new Counter(), await restoredInto(volatileStores()))).rejects.toMatchObject(REFUSAL)
})

it.runIf(has('linux'))('a log on tmpfs is reported once without a logger', { tags: 'slow' }, async () => {
  const directory = await mkdtemp('/dev/shm/helios-place-')
  onTestFinished(() => rm(directory, { recursive: true }))
  const { run, warnings } = createRestarts()
  await run(new Counter(), 1, walStorage({ directory }))
  expect(warnings).toEqual([expect.stringContaining('is stored in memory (tmpfs)')])
})
