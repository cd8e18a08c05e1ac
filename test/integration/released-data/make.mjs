// Writes a release's on-disk data to test/golden/releases/COMMIT: a killed cluster with one voter on the append-only
// store and one on LevelDB, plus a backup. Both voters have a snapshot, followed by a log with session results and a
// membership change. Run it once for each release: `node test/integration/released-data/make.mjs REVISION`
import { cpSync, mkdirSync, mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { buildRelease, ROOT } from '../upgrade/release.mjs'
import { Counts } from './counts.mjs'

const HUNDRED_YEARS_MS = 100 * 365 * 86_400_000

const { commit, folder } = buildRelease(process.argv[2] ?? 'HEAD')
const release = createRequire(join(folder, 'package.json'))
const load = (name) => import(pathToFileURL(release.resolve(name)))
const { MemoryNetwork, memoryStorage, RaftNode } = await load('helios-raft')
const { levelStorage } = await load('helios-raft/level')
const { walStorage } = await load('helios-raft/wal')

const disks = mkdtempSync(join(tmpdir(), 'helios-released-'))
const out = join(ROOT, 'test/golden/releases', commit.slice(0, 7))
const network = new MemoryNetwork()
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
  // Small segments, so that there are several.
  nodeOf({
    id: 'wal',
    bootstrap,
    storage: walStorage({ directory: join(disks, 'wal'), segmentBytes: 4096 }),
    stateMachine: counts,
  }),
  nodeOf({ id: 'level', bootstrap, storage: levelStorage({ directory: join(disks, 'level') }) }),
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
  // Copy while the nodes run, so that the result looks like the disk of a killed process. The lock's socket and
  // owner file are skipped, because they belong to this machine.
  const isData = (path) => !statSync(path).isSocket() && !basename(path).startsWith('owner-')
  for (const id of ['wal', 'level']) cpSync(join(disks, id), join(out, id), { recursive: true, filter: isData })
} finally {
  await Promise.all(nodes.map((node) => node.stop()))
  rmSync(disks, { recursive: true, force: true })
}
console.log(`wrote ${out}`)
