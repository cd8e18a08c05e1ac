// Another program deletes the snapshots of a running node, on real directories.
// @module-tag slow
import { readdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { buffer } from 'node:stream/consumers'
import { type Logger, MemoryNetwork, RaftNode, type RaftNodeOptions, type SnapshotStore } from 'helios-raft'
import { levelStorage } from 'helios-raft/level'
import { walStorage } from 'helios-raft/wal'
import { expect, onTestFinished, test, vi } from 'vitest'
import { Counter } from '../../support/counter.js'
import { isNewClusterWarning } from '../../support/new-cluster-warning.js'
import { poll } from '../../support/poll.mjs'
import { tempDirectory } from '../../support/temp-directory.js'
import { TestClock } from '../../support/test-cluster.js'

/** A user's wrapper, which forwards only the required methods. */
const plainWrapper = (store: SnapshotStore): SnapshotStore => ({
  create: (meta, source) => store.create(meta, source),
  latest: () => store.latest(),
  close: () => store.close(),
})

/** A wrapper whose copy of `meta` hides the files from the node's checks, so that only a read notices their loss. */
const opaqueWrapper = (store: SnapshotStore): SnapshotStore => ({
  ...plainWrapper(store),
  async create(meta, source) {
    const sink = await store.create(meta, source)
    const commit = sink.commit.bind(sink)
    sink.commit = async () => {
      const stored = await commit()
      return { meta: { ...meta }, sizeBytes: stored.sizeBytes, digest: stored.digest, read: (at) => stored.read(at) }
    }
    return sink
  },
})

const STORES = { level: levelStorage, wal: walStorage }
const DELETIONS = {
  file: (folder: string): void => {
    for (const name of readdirSync(folder)) rmSync(join(folder, name))
  },
  folder: (folder: string): void => rmSync(folder, { recursive: true }),
}
const CASES = [
  ['level', 'file'],
  ['level', 'folder'],
  ['wal', 'file'],
  ['wal', 'folder'],
] as const
const PATIENT = { timeoutMs: 60_000 }
const LOST = /^Another program deleted or truncated the latest snapshot/

function cluster(store: keyof typeof STORES, wrap = (snapshots: SnapshotStore) => snapshots) {
  const root = tempDirectory('helios-missing-')
  const network = new MemoryNetwork()
  const start = async (id: 'a' | 'b', options: Pick<RaftNodeOptions, 'clock'> = {}) => {
    const warnings: string[] = []
    const warn: Logger['warn'] = (fields, text) => {
      if (!isNewClusterWarning(text)) warnings.push(`${text}: ${JSON.stringify(fields)}`)
    }
    const machine = new Counter()
    const { logStore, snapshotStore } = STORES[store]({ directory: join(root, id) })
    const node = new RaftNode({
      id,
      ...(id === 'a' && { bootstrap: [{ id, address: id }] }),
      stateMachine: machine,
      transport: network.transport(id),
      electionTimeoutMs: 300,
      heartbeatIntervalMs: 50,
      snapshot: { trailingEntries: 0 },
      logger: { debug() {}, info() {}, warn, error() {} },
      logStore,
      snapshotStore: wrap(snapshotStore),
      ...options,
    })
    onTestFinished(() => node.stop())
    await node.start()
    return { node, machine, warnings, network, folder: join(root, id, 'snapshots') }
  }
  return start
}

/** Starts `a` as the only voter, with a snapshot of the total 7 that has replaced its log. */
async function startWithSnapshot(store: keyof typeof STORES, wrap?: typeof plainWrapper) {
  const start = cluster(store, wrap)
  const member = await start('a')
  const { node } = member
  await node.ready(PATIENT)
  const { index } = await node.propose(7, PATIENT)
  await node.takeSnapshot(PATIENT)
  await poll(() => node.status().firstIndex > index, PATIENT)
  return { ...member, start }
}

test.each(CASES)(
  'a leader with %sStorage whose snapshot %s was deleted warns, and sends a new snapshot to a member that needs it',
  async (store, deleted) => {
    const { node, warnings, start, folder } = await startWithSnapshot(store, opaqueWrapper)
    DELETIONS[deleted](folder)

    const { machine } = await start('b')
    await node.addMember({ id: 'b', address: 'b' }, PATIENT)
    await poll(() => machine.total === 7, PATIENT)
    expect(warnings).toContainEqual(expect.stringMatching(/^Snapshot not sent.*RAFT_CORRUPTION.*is missing/))
  },
)

test.each(CASES)(
  'a backup of a node with %sStorage whose snapshot %s was deleted fails, after which a backup and a restart succeed',
  async (store, deleted) => {
    const { node, warnings, start, folder } = await startWithSnapshot(store, opaqueWrapper)
    DELETIONS[deleted](folder)

    await expect(buffer(node.backup(PATIENT))).rejects.toMatchObject({ code: 'RAFT_CORRUPTION' })
    expect(warnings).toContainEqual(expect.stringMatching(/^Backup failed.*is missing/))
    await buffer(node.backup(PATIENT))
    await node.stop()
    expect((await start('a')).machine.total).toBe(7)
  },
)

test('an idle node replaces each deleted snapshot, whether it has restored or taken it, and warns once for each', async () => {
  const first = await startWithSnapshot('wal', plainWrapper)
  await first.node.stop()
  const { node, warnings, folder } = await first.start('a')
  for (const deleted of ['folder', 'file'] as const) {
    const taken = new Promise((resolve) => node.once('snapshot', resolve))
    DELETIONS[deleted](folder)
    await taken
  }
  await node.stop({ transferMs: 0 })
  expect(warnings).toEqual([expect.stringMatching(LOST), expect.stringMatching(LOST)])
  expect((await first.start('a')).machine.total).toBe(7)
})

test.each(CASES)(
  'a node with %sStorage replaces a snapshot %s that is deleted just before a stop',
  async (store, deleted) => {
    const { node, warnings, start, folder } = await startWithSnapshot(store)
    DELETIONS[deleted](folder)
    await node.stop()
    expect(warnings).toEqual([expect.stringMatching(LOST)])
    expect((await start('a')).machine.total).toBe(7)
  },
)

test('a follower replaces a deleted snapshot that it has received', async () => {
  const { node, start } = await startWithSnapshot('wal')
  const follower = await start('b')
  await node.addMember({ id: 'b', address: 'b' }, PATIENT)
  await poll(() => follower.machine.total === 7, PATIENT)
  DELETIONS.file(follower.folder)
  await follower.node.stop()
  expect((await start('b')).machine.total).toBe(7)
})

test.each([
  ['waits beyond transferMs for the snapshot that replaces a deleted one', (): void => undefined, 0],
  ['repeats a replacement whose folder is deleted while it is written', DELETIONS.folder, 0],
  ['waits for a replacement whose encoding steps together take longer than one chunk may', (): void => undefined, 10],
])('a stop %s', async (_, duringSnapshot, stepCount) => {
  const first = await startWithSnapshot('wal')
  await first.node.stop()
  const clock = new TestClock()
  // The steps are so small that the real disk never seems to hang.
  const stepping = { stepMs: 0.001, withinMs: 60_000 }
  const { node, machine, folder } = await first.start('a', { clock })
  await clock.settled(node.ready(PATIENT), { ...stepping, stepMs: 1 })
  const pause = () => new Promise<void>((resolve) => clock.schedule(clock.now() + 5_000, resolve))
  let isEncoding = false
  const slowSnapshot = vi.spyOn(machine, 'snapshot').mockImplementationOnce(async function* () {
    await pause()
    duringSnapshot(folder)
    yield Buffer.from('7')
    isEncoding = true
    for (let step = 0; step < stepCount; step++) yield pause().then(() => new Uint8Array(0))
  })
  DELETIONS.file(folder)
  const stopped = node.stop({ transferMs: 200 })
  await clock.runUntil(() => slowSnapshot.mock.calls.length > 0, stepping)
  await clock.run(5_000)
  if (stepCount > 0) await clock.runUntil(() => isEncoding, stepping)
  await clock.run(stepCount * 5_000)
  await clock.settled(stopped, stepping)
  expect((await first.start('a')).machine.total).toBe(7)
})

test('a stop retries a failed replacement without its backoff', async () => {
  const { node, machine, start, folder } = await startWithSnapshot('wal')
  vi.spyOn(machine, 'snapshot').mockImplementationOnce(() => {
    throw new Error('not now')
  })
  DELETIONS.file(folder)
  await poll(() => node.status().snapshotFailure !== undefined, PATIENT)
  await node.stop()
  expect((await start('a')).machine.total).toBe(7)
})

test("a stop takes no snapshot once the leader's has replaced the deleted one", async () => {
  const { node, start, network } = await startWithSnapshot('wal')
  const learner = await start('b')
  await node.addMember({ id: 'b', address: 'b', suffrage: 'learner' }, PATIENT)
  await node.waitFor(({ peers, lastIndex }) => peers[0]?.matchIndex === lastIndex, PATIENT)
  const snapshot = vi.spyOn(learner.machine, 'snapshot').mockImplementation(() => {
    throw new Error('not now')
  })
  network.partition(['a'], ['b'])
  DELETIONS.file(learner.folder)
  await poll(() => learner.node.status().snapshotFailure !== undefined, PATIENT)
  // The leader keeps its log for a peer that is catching up, or that it has heard from recently.
  await node.waitFor(({ peers }) => peers.every(({ silent }) => silent), PATIENT)
  const { index } = await node.propose(1, PATIENT)
  await node.takeSnapshot(PATIENT)
  await poll(() => node.status().firstIndex > index, PATIENT)
  network.heal()
  await poll(() => learner.node.status().snapshotIndex >= index, PATIENT)
  snapshot.mockClear()
  await learner.node.stop()
  expect(snapshot).not.toHaveBeenCalled()
})

test('a stop whose replacement fails ends, and warns that the node may not start', async () => {
  const { node, machine, warnings, folder } = await startWithSnapshot('wal')
  vi.spyOn(machine, 'snapshot').mockImplementation(() => {
    throw new Error('never')
  })
  DELETIONS.file(folder)
  await node.stop()
  expect(warnings.at(-1)).toMatch(/^Stopping without the snapshot that replaces a lost or damaged file/)
})

test('a node whose clock is paused stops although its snapshot is deleted', async () => {
  const first = await startWithSnapshot('wal')
  await first.node.stop()
  const { node, folder } = await first.start('a', { clock: new TestClock() })
  DELETIONS.file(folder)
  await node.stop()
  expect(node.status().role).toBe('stopped')
})
