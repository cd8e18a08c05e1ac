// Runs abstract-level's own test suite, unchanged, on ReplicatedLevel over real TCP, log files and LevelDB. Prints TAP.
//   node suite.mjs DIRECTORY CONSISTENCY ADDRESS...
// Each database of the suite gets a new name. With several nodes, a database reads on one node and writes on another.
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { consoleLogger, RaftNode } from 'helios-raft'
import { LevelState, ReplicatedLevel } from 'helios-raft/abstract-level'
import { TcpTransport } from 'helios-raft/tcp'
import { walStorage } from 'helios-raft/wal'
import tape from 'tape'

const [directory, consistency, ...addresses] = process.argv.slice(2)
const bootstrap = addresses.map((address, at) => ({ id: `n${at + 1}`, address }))
const sources = bootstrap.map(({ id, address }) => {
  const machine = new LevelState()
  const node = new RaftNode({
    id,
    bootstrap,
    stateMachine: machine,
    transport: new TcpTransport({ listen: address }),
    ...walStorage({ directory: join(directory, id) }),
    logger: consoleLogger('error'),
    snapshot: { everyEntries: 200 },
  })
  return { node, machine }
})
await Promise.all(sources.map(({ node }) => node.start().then(() => node.ready())))
const sessions = await Promise.all(sources.map(({ node }) => node.openSession({ timeoutMs: 60_000 })))

let count = 0
function factory(options) {
  count += 1
  const source = sources[count % sources.length]
  const writer = sessions[(count + 1) % sources.length]
  const propose =
    sources.length === 1 ? undefined : async (command, call) => (await writer.propose(command, call)).result
  return new ReplicatedLevel({ ...source, propose }, `db${count}`, { consistency, ...options })
}

createRequire(import.meta.url)('abstract-level/test')({ test: tape, factory })
tape.onFinish(async () => {
  const reads = sources.map(({ node, machine }) => node.read(() => machine.digest(), { timeoutMs: 60_000 }))
  const digests = new Set((await Promise.all(reads)).map(({ value }) => value))
  console.log(`# digests ${digests.size}`)
  console.log(`# open views ${sources.reduce((sum, { machine }) => sum + machine.stats().openViews, 0)}`)
  await Promise.all(sources.map(({ node }) => node.stop({ transferMs: 0 })))
})
