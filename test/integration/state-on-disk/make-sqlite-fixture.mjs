// Writes the data of a release's SQLite bank to test/golden/sqlite-bank: a stopped node's directory, and a backup.
// The fixture is from 761343a4. Usage: node make-sqlite-fixture.mjs BUILT_CLONE
import { writeFile } from 'node:fs/promises'
import { createRequire } from 'node:module'
import { join, resolve } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'

const release = createRequire(resolve(process.argv[2], 'package.json'))
const load = (name) => import(pathToFileURL(release.resolve(name)))
const { MemoryNetwork, RaftNode } = await load('helios-raft')
const { walStorage } = await load('helios-raft/wal')
const { SqliteBank } = await load('./examples/state-on-disk/dist/sqlite-bank.js')

const fixture = fileURLToPath(new URL('../../golden/sqlite-bank', import.meta.url))
const node = new RaftNode({
  id: 'a',
  bootstrap: [{ id: 'a', address: 'a' }],
  stateMachine: new SqliteBank(),
  transport: new MemoryNetwork().transport('a'),
  snapshot: { trailingEntries: 0 },
  ...walStorage({ directory: join(fixture, 'a'), segmentBytes: 4096 }),
})
await node.start()
await node.propose({ type: 'deposit', to: 'ann', amount: 100 })
await node.propose({ type: 'transfer', from: 'ann', to: 'bob', amount: 30 })
await writeFile(join(fixture, 'backup'), node.backup())
await node.propose({ type: 'deposit', to: 'ann', amount: 5 })
await node.takeSnapshot()
await node.stop()
