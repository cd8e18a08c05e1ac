// Writes a release's on-disk data to test/golden/releases/COMMIT: a killed cluster with one voter on the append-only
// store and one on LevelDB, plus a backup. Both voters have a snapshot, followed by a log with session results and a
// membership change. `own-machines/` gets the directories of stopped nodes with the programs of own-machines.mjs.
// Run it once for each release: `node test/integration/released-data/make.mjs REVISION`
import { cpSync, mkdirSync, mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { buildRelease, ROOT } from '../upgrade/release.mjs'
import { Counts } from './counts.mjs'
import { createAccounts, DEPOSITS, Totals } from './own-machines.mjs'

const HUNDRED_YEARS_MS = 100 * 365 * 86_400_000

const { commit, folder } = buildRelease(process.argv[2] ?? 'HEAD')
const release = createRequire(join(folder, 'package.json'))
const load = (name) => import(pathToFileURL(release.resolve(name)))
const { createStateMachine, MemoryNetwork, memoryStorage, RaftNode } = await load('helios-raft')
const { levelStorage } = await load('helios-raft/level')
const { walStorage } = await load('helios-raft/wal')

const disks = mkdtempSync(join(tmpdir(), 'helios-released-'))
const out = join(ROOT, 'test/golden/releases', commit.slice(0, 7))
const network = new MemoryNetwork()
const STORES = {
  // Small segments, so that there are several.
  wal: (directory) => walStorage({ directory, segmentBytes: 4096 }),
  level: (directory) => levelStorage({ directory }),
}
const bootstrap = ['wal', 'level'].map((id) => ({ id, address: id }))
const counts = new Counts()
const nodeOf = ({ id, storage, stateMachine = new Counts(), bootstrap }) =>
  new RaftNode({
    id,
    bootstrap,
    stateMachine,
    transport: network.transport(id),
    ...storage,
    snapshot: { everyEntries: Infinity, trailingEntries: 3 },
  })
const nodes = [
  nodeOf({ id: 'wal', bootstrap, storage: STORES.wal(join(disks, 'wal')), stateMachine: counts }),
  nodeOf({ id: 'level', bootstrap, storage: STORES.level(join(disks, 'level')) }),
  nodeOf({ id: 'guest', storage: memoryStorage() }),
]
try {
  await Promise.all(nodes.map((node) => node.start()))
  const [first, second] = nodes
  await Promise.all([first.ready(), second.ready()])
  const session = await first.openSession({ id: 'payer', ttlMs: HUNDRED_YEARS_MS })
  for (let by = 1; by <= 100; by++) await session.propose(['paid', by])
  session.acknowledge(90)
  await second.propose(['plain', 1])
  await first.takeSnapshot()
  await second.takeSnapshot()
  await first.addMember({ id: 'guest', address: 'guest', suffrage: 'learner' })
  // Concurrent commands share a write, and in a LevelDB log since version 2 also a record.
  await Promise.all(Array.from({ length: 40 }, (_, by) => first.propose(['concurrent', by])))
  const { result } = await session.propose(['paid', 1000])
  const { index } = await second.propose(['зима ❄', 7])
  await second.waitFor(({ lastApplied }) => lastApplied >= index)
  await first.waitFor(({ lastApplied }) => lastApplied >= index)

  rmSync(out, { recursive: true, force: true })
  mkdirSync(out, { recursive: true })
  const chunks = []
  for await (const chunk of first.backup()) chunks.push(chunk)
  writeFileSync(join(out, 'backup'), Buffer.concat(chunks))
  const { openedAt, lastSequence } = session
  const members = ['guest', 'level', 'wal']
  const expected = { counts: counts.all, session: { id: 'payer', openedAt, lastSequence, lastResult: result }, members }
  writeFileSync(join(out, 'expected.json'), `${JSON.stringify(expected, null, 2)}\n`)
  // Copy while the nodes run, so that the result looks like the disk of a killed process.
  for (const id of ['wal', 'level']) copyData(id)

  for (const [store, storageOf] of Object.entries(STORES)) {
    await writeOwnMachine(`plain-${store}`, storageOf, (version) => createAccounts(createStateMachine, { version }))
    await writeOwnMachine(`class-${store}`, storageOf, (version) => new Totals({ version }))
  }
} finally {
  await Promise.all(nodes.map((node) => node.stop()))
  rmSync(disks, { recursive: true, force: true })
}
console.log(`wrote ${out}`)

/**
 * Runs a lone node at version 1 of its state machine, and then at version 2. It leaves a snapshot of version 1, a log with
 * commands of both versions, and the answer for the replay check, which a node stores when it stops.
 */
async function writeOwnMachine(name, storageOf, machineAt) {
  const path = join('own-machines', name)
  const run = async (version, work) => {
    const node = new RaftNode({
      id: 'a',
      bootstrap: [{ id: 'a', address: 'a' }],
      stateMachine: machineAt(version),
      transport: new MemoryNetwork().transport('a'),
      ...storageOf(join(disks, path)),
      snapshot: { everyEntries: Infinity, trailingEntries: 3 },
    })
    try {
      await node.start()
      await node.waitFor(({ ready, stateVersion }) => ready && stateVersion.inForce === version)
      await work(node)
    } finally {
      await node.stop()
    }
  }
  await run(1, async (node) => {
    await node.proposeMany(DEPOSITS)
    await node.takeSnapshot()
    await node.proposeMany(DEPOSITS)
  })
  await run(2, (node) => node.proposeMany(DEPOSITS))
  copyData(path)
}

/** Skips the lock's socket and owner file, because they belong to this machine. */
function copyData(path) {
  const isData = (file) => !statSync(file).isSocket() && !basename(file).startsWith('owner-')
  cpSync(join(disks, path), join(out, path), { recursive: true, filter: isData })
}
