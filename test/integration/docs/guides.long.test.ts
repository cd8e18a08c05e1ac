// Runs the documentation samples against the built package, unmodified except for ports. A JavaScript block that starts
// with `// name.mjs` becomes that file, and the files of one page share a directory.
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { afterEach, describe, expect, it } from 'vitest'
import { LOCK_DRILL, LOCK_DRILL_PRINTS, SCHEDULER_DRILL } from './drills.js'
import { copyOfExamples } from './guide-examples.js'
import { cleanUp, clusterSamplesOf, killOnCleanUp, freePorts, root, run, samplesOf } from './samples.js'

afterEach(cleanUp)

describe('documentation samples', () => {
  it('the sample in the events reference prints the documented output', async () => {
    const page = 'docs/reference/events-and-status.md'
    const expected = /```text\n([^]*?)```/.exec(readFileSync(join(root, page), 'utf8'))?.[1]
    expect(await run(samplesOf(page), ['events.mjs'])).toEqual({ code: 0, printed: expected })
  })

  it('the combine example keeps a separate count in each of its state machines, and the expiry example removes an expired offer without a write', async () => {
    expect(await run(copyOfExamples('combine'), ['combined.mjs'])).toEqual({ code: 0, printed: '5 3\n' })
    expect(await run(copyOfExamples('expiry'), ['offers.mjs'])).toEqual({ code: 0, printed: "[ 'bolts' ]\n[]\n" })
  })

  // Hazard: H77
  it('the lock sample rejects a write with a stale token, and the scheduler sample never runs a job twice', async () => {
    const expected = 'bob writes: true\nann writes: false\n'
    const directory = copyOfExamples('scheduler', { into: copyOfExamples('lock') })
    writeFileSync(join(directory, 'lock-drill.mjs'), LOCK_DRILL)
    writeFileSync(join(directory, 'scheduler-drill.mjs'), SCHEDULER_DRILL)
    expect(await run(directory, ['late.mjs'])).toEqual({ code: 0, printed: expected })
    expect(await run(directory, ['lock-drill.mjs'])).toEqual({ code: 0, printed: LOCK_DRILL_PRINTS })
    expect(await run(directory, ['scheduler-drill.mjs'])).toEqual({ code: 0, printed: 'ran twice: none\n' })
  })

  it("the monitoring sample prints its node's metrics", async () => {
    const { code, printed } = await run(copyOfExamples('operations'), ['metrics.mjs'])
    expect(code).toBe(0)
    expect(printed).toContain('raft_state{node="a",cluster="orders"} 2\n')
    expect(printed).toContain('raft_leader_elections_total{node="a",cluster="orders"} 1\n')
    expect(printed).toContain('raft_commits_total{node="a",cluster="orders"} 3\n')
  })

  it("the tracing sample prints the spans of a write within the caller's trace", async () => {
    const { code, printed } = await run(copyOfExamples('operations'), ['traced.mjs'])
    const spans = [...printed.matchAll(/^ {2}traceId: '(\w+)',$[^]*?^ {2}name: '(.+)',$/gm)]
    const [, order] = spans.find(([, , name]) => name === 'order') ?? []
    const names = spans.filter(([, trace]) => trace === order).map(([, , name]) => name)
    expect([code, names.sort().join(' ')]).toEqual([
      0,
      'order raft.append raft.apply raft.commit raft.propose raft.queue raft.write',
    ])
  })

  it('the status page sample shows the whole cluster from one node', async () => {
    const directory = copyOfExamples('operations')
    writeFileSync(join(directory, 'main.mjs'), PAGES)
    const ports = (await freePorts(3)).map(String)
    expect(await run(directory, ['main.mjs', ...ports])).toEqual({ code: 0, printed: 'all 3 members take part\n' })
  })

  it('the code samples in the guide to sharing settings run, and replicate a setting to all three processes', async () => {
    const directory = copyOfExamples('maps', { into: clusterSamplesOf('docs/how-to/share-settings.md') })
    writeFileSync(join(directory, 'main.mjs'), MAPS)
    expect(await run(directory, ['main.mjs'])).toEqual({ code: 0, printed: 'b,2 online,here and a cached value\n' })
    const main = join(root, 'dist/cli/cli-main.js')
    const child = spawn(process.execPath, [main, 'try', 'settings.mjs'], {
      cwd: directory,
      stdio: ['pipe', 'pipe', 'inherit'],
    })
    killOnCleanUp(child)
    const greeted = new Set<string>()
    for await (const line of createInterface({ input: child.stdout })) {
      const [, id] = /^([abc]) \| Hello$/.exec(line) ?? []
      if (id !== undefined) greeted.add(id)
      if (greeted.size === 3) child.kill('SIGINT')
    }
    expect(greeted.size).toBe(3)
  })

  it('the SimulatedCluster sample inspects all nodes before and after an election', async () => {
    const { code, printed } = await run(copyOfExamples('testing'), ['moments.mjs'])
    expect([code, printed]).toEqual([
      0,
      expect.stringMatching(/^Set\(2\) \{ 'n\d in term 2', 'n\d in term 3' \} null\n$/),
    ])
  })

  it('the example log store passes the log store conformance suite', async () => {
    const directory = copyOfExamples('log-store')
    const { code, printed } = await run(directory, ['--test', 'file-log-store.test.mjs'])
    expect(printed).toMatch(/^# fail 0$/m)
    expect([code, Number(/^# pass (\d+)$/m.exec(printed)?.[1])]).toEqual([0, expect.toSatisfy((count) => count > 25)])
  })

  it('the example tests, which run an application on an in-memory cluster, pass', async () => {
    const { code, printed } = await run(copyOfExamples('application-test'), ['--test'])
    expect([code, printed]).toEqual([0, expect.stringMatching(/^# pass 2$/m)])
  })

  it('the sample transport passes the conformance suite', async () => {
    const directory = copyOfExamples('transport')
    const { code, printed } = await run(directory, ['--test', 'socket-transport.test.mjs'])
    expect(printed).toMatch(/^# fail 0$/m)
    expect([code, Number(/^# pass (\d+)$/m.exec(printed)?.[1])]).toEqual([0, expect.toSatisfy((count) => count > 15)])
  })

  it("the code sample in the embedding guide can write and read, with both the built-in and the guides' custom log store and transport", async () => {
    const directory = samplesOf('docs/how-to/embed.md')
    for (const folder of ['embed', 'log-store', 'transport']) copyOfExamples(folder, { into: directory })
    writeFileSync(join(directory, 'main.mjs'), CLUSTER)
    const { code, printed } = await run(directory, ['main.mjs'])
    // Filter out the log lines that nodes write when their peers stop.
    const results = printed.split('\n').filter((line) => /^\w+: /.test(line))
    expect([code, results]).toEqual([0, ['wal: 7 7 7 7', 'own: 7 7 7 7']])
  })

  it('the backup sample restores all acknowledged writes, and a new member can then join', async () => {
    const directory = samplesOf('docs/how-to/back-up-and-restore.md')
    writeFileSync(join(directory, 'drill.mjs'), DRILL)
    const printed = 'restored index 4, acknowledged 4\nsum 7\nsum 7 on the second member\n'
    expect(await run(directory, ['drill.mjs'])).toEqual({ code: 0, printed })
  })

  it('the import sample stores what the export command of the backup guide prints', async () => {
    const directory = copyOfExamples('level', { into: samplesOf('docs/how-to/back-up-and-restore.md') })
    writeFileSync(join(directory, 'main.mjs'), EXPORT)
    expect(await run(directory, ['main.mjs'])).toEqual({ code: 0, printed: '300 keys, the last of 1000 bytes\n' })
  })

  it('the exactly-once sample completes an in-doubt request on another node, applying it once', async () => {
    const expected = 'paid { total: 5 }\nresumed after 2 payments\npaid { total: 13 }\n'
    expect(await run(copyOfExamples('sessions'), ['drill.mjs'])).toEqual({ code: 0, printed: expected })
  })

  it('the incident recording sample replays what a node did', async () => {
    const directory = copyOfExamples('testing')
    const expected = /^console\.log\(.* \/\/ (.+\n)/m.exec(readFileSync(join(directory, 'recorded.mjs'), 'utf8'))?.[1]
    expect(await run(directory, ['recorded.mjs'])).toEqual({ code: 0, printed: expected })
    expect(await run(directory, ['recorded.mjs', 'a.flight'])).toEqual({ code: 0, printed: expected })
  })

  it('in the three-process tutorial, acknowledged writes survive killing the leader', async () => {
    const directory = samplesOf('docs/tutorial/first-cluster.md')
    const ports = await freePorts(3)
    const program = readFileSync(join(directory, 'node.mjs'), 'utf8')
    const moved = ports.reduce((text, port, at) => text.replace(String(7201 + at), String(port)), program)
    writeFileSync(join(directory, 'node.mjs'), moved)
    const nodes = ['a', 'b', 'c'].map((id) => new Terminal(id, directory))
    for (const node of nodes) await node.answers('get bolts', /^0$/m)
    await nodes[0]?.answers('add bolts 5', /^\{ ok: true, count: 5 \}$/m)
    await nodes[1]?.answers('take bolts 7', /^\{ ok: false, count: 5 \}$/m)
    const [, leader] = (await nodes[2]?.answers('status', /^ready, the leader is (\w)$/m)) ?? []
    nodes.find(({ id }) => id === leader)?.child.kill('SIGKILL')
    const rest = nodes.filter(({ id }) => id !== leader)
    for (const node of rest) await node.answers('get bolts', /^5$/m)
    for (const { child } of rest) {
      child.stdin?.end()
      expect(await once(child, 'exit')).toEqual([0, null])
    }
  })
})

/** Backs a node up and restores it as the guide says, and adds a second member. */
const DRILL = `
import { execSync } from 'node:child_process'
import { MemoryNetwork, memoryStorage, RaftNode } from 'helios-raft'
import { walStorage } from 'helios-raft/wal'
import { backUp } from './backup.mjs'

const start = async (id, network, options) => {
  let sum = 0
  const stateMachine = {
    apply: (n) => (sum += n),
    async *snapshot() { yield Uint8Array.of(sum) },
    async restore(chunks) { for await (const chunk of chunks) sum = chunk[0] },
  }
  const node = new RaftNode({ id, stateMachine, transport: network.transport(id), ...options })
  await node.start()
  return [node, async () => (await node.read(() => sum)).value]
}
const member = { id: 'a', address: 'a' }
const [old] = await start('a', new MemoryNetwork(), { bootstrap: [member], ...memoryStorage() })
await old.propose(3)
const { index } = await old.propose(4)
await backUp(old, 'state.backup')
await old.stop()

const { backup } = JSON.parse(execSync(${JSON.stringify(`${backupCommand('restore')} --yes --json`)}, { stdio: 'pipe' }))
console.log('restored index ' + backup.index + ', acknowledged ' + index)
const network = new MemoryNetwork()
const [a, sumOfA] = await start('a', network, walStorage({ directory: './accounts/a' }))
const [b, sumOfB] = await start('b', network, memoryStorage())
await a.ready()
console.log('sum', await sumOfA())
await a.addMember({ id: 'b', address: 'b' })
console.log('sum', await sumOfB(), 'on the second member')
await a.stop()
await b.stop()
`

/** Exports a backup of a Level database, and imports it into another kind of database. */
const EXPORT = `
import { execSync } from 'node:child_process'
import { MemoryNetwork, RaftNode } from 'helios-raft'
import { LevelState, ReplicatedLevel } from 'helios-raft/abstract-level'
import { walStorage } from 'helios-raft/wal'
import { MemoryLevel } from 'memory-level'
import { backUp } from './backup.mjs'
import { importLines } from './import-lines.mjs'

const machine = new LevelState()
const options = { transport: new MemoryNetwork().transport('a'), bootstrap: [{ id: 'a', address: 'a' }] }
const node = new RaftNode({ id: 'a', stateMachine: machine, ...options, ...walStorage({ directory: 'data' }) })
await node.start()
const puts = Array.from({ length: 300 }, (_, key) => ({ type: 'put', key, value: 'x'.repeat(1000) }))
await new ReplicatedLevel({ node, machine }, 'shop').batch(puts)
await backUp(node, 'state.backup')
await node.stop()
execSync(${JSON.stringify(backupCommand('export'))}, { stdio: 'pipe' })
const copy = new MemoryLevel()
await importLines('shop.jsonl', copy)
console.log((await copy.keys().all()).length + ' keys, the last of ' + (await copy.get('299')).length + ' bytes')
`

/** Returns a command line of the backup guide, with the built program in place of `npx`. */
function backupCommand(name: string): string {
  const page = readFileSync(join(root, 'docs/how-to/back-up-and-restore.md'), 'utf8')
  const [, args] = new RegExp(`npx --no -- helios-raft (${name} [^\`\n]+)`).exec(page) ?? []
  return `"${process.execPath}" "${join(root, 'dist/cli/cli-main.js')}" ${args}`
}

/**
 * Runs the guide's functions on two clusters: one with the built-in stores and transports, one with those from the
 * guides.
 */
const CLUSTER = `
import { RaftNode } from 'helios-raft'
import { FileSnapshotStore } from 'helios-raft/files'
import { TcpTransport } from 'helios-raft/tcp'
import { walStorage } from 'helios-raft/wal'
import { proposeUntil } from './commands.mjs'
import { FileLogStore } from './file-log-store.mjs'
import { readAfter, readFresh, readLocal, readRecent } from './reads.mjs'
import { SocketTransport } from './socket-transport.mjs'

const summing = () => {
  const machine = { sum: 0, apply: (n) => (machine.sum += n), async *snapshot() {}, async restore() {} }
  return machine
}
async function use(name, nodes, machines) {
  await proposeUntil(nodes[0], 3)
  const { index } = await proposeUntil(nodes[1], 4)
  const sum = (at) => () => machines[at].sum
  const read = [await readFresh(nodes[2], sum(2)), await readAfter(nodes[0], sum(0), index)]
  await nodes[1].ready()
  console.log(name + ':', ...read, await readLocal(nodes[1], sum(1)), await readRecent(nodes[1], sum(1), 60_000))
  for (const node of nodes) await node.stop()
}

const ids = ['a', 'b', 'c']
const tcp = ids.map(() => new TcpTransport({ listen: '127.0.0.1:0' }))
const founders = []
for (const [at, id] of ids.entries()) founders.push({ id, address: await tcp[at].listen() })
const machines = ids.map(summing)
const builtIn = ids.map((id, at) => {
  const stores = walStorage({ directory: './wal-' + id })
  return new RaftNode({ id, stateMachine: machines[at], transport: tcp[at], bootstrap: founders, ...stores })
})
for (const node of builtIn) await node.start()
await use('wal', builtIn, machines)

const transports = ids.map(() => new SocketTransport())
const bootstrap = []
for (const [at, id] of ids.entries()) bootstrap.push({ id, address: '127.0.0.1:' + (await transports[at].listen(0)) })
const others = ids.map(summing)
const nodes = ids.map((id, at) => {
  const snapshotStore = new FileSnapshotStore({ directory: './snapshots-' + id })
  const stores = { logStore: new FileLogStore('./own-' + id), snapshotStore }
  return new RaftNode({ id, stateMachine: others[at], transport: transports[at], bootstrap, ...stores })
})
for (const node of nodes) await node.start()
await use('own', nodes, others)
`

/** Serves the status page from three nodes, and prints the summary that one of them shows. */
const PAGES = `
import { MemoryNetwork, memoryStorage, RaftNode } from 'helios-raft'
import { servePage } from './page.mjs'

const pages = Object.fromEntries(process.argv.slice(2).map((port, at) => ['abc'[at], 'http://127.0.0.1:' + port + '/']))
const [bootstrap, network] = [Object.keys(pages).map((id) => ({ id, address: id })), new MemoryNetwork()]
const nodes = bootstrap.map(({ id }) => {
  const stateMachine = { apply: (n) => n, async *snapshot() {}, async restore() {} }
  return new RaftNode({ id, bootstrap, stateMachine, transport: network.transport(id), ...memoryStorage() })
})
const servers = nodes.map((node) => servePage(node, pages))
await Promise.all(nodes.map((node) => node.start()))
await Promise.all(nodes.map((node) => node.ready()))
const text = await (await fetch(pages.b)).text()
console.log(/all 3 members take part/.exec(text)?.[0] ?? text)
await Promise.all(nodes.map((node) => node.stop()))
for (const server of servers) server.close()
for (const server of servers) server.closeAllConnections()
`

/** How long to retry a query to a tutorial node. */
const PATIENCE_MS = 10_000

/** One process of the tutorial, and what it prints. */
class Terminal {
  readonly id: string
  readonly child: ChildProcess
  #printed = ''

  constructor(id: string, cwd: string) {
    this.id = id
    this.child = spawn(process.execPath, ['node.mjs', id], { cwd, stdio: ['pipe', 'pipe', 'pipe'] })
    killOnCleanUp(this.child)
    for (const stream of [this.child.stdout, this.child.stderr]) {
      stream?.on('data', (chunk: Buffer) => {
        this.#printed += chunk.toString()
      })
    }
  }

  /**
   * Types a line and waits for the reply. Queries are retried while an election is in progress or the node has not yet
   * learned that the cluster is bootstrapped; commands are not retried.
   */
  async answers(line: string, due: RegExp): Promise<RegExpExecArray> {
    const until = /^(get|status)/.test(line) ? performance.now() + PATIENCE_MS : 0
    do {
      this.#printed = ''
      this.child.stdin?.write(`${line}\n`)
      while (!/^(?!\w is \w+ in term)./m.test(this.#printed)) await once(this.child.stdout ?? this.child, 'data')
      const match = due.exec(this.#printed)
      if (match !== null) return match
    } while (performance.now() < until)
    throw new Error(`${this.id} was told '${line}' and printed: ${this.#printed}`)
  }
}

const MAPS = `
import { consoleLogger, MemoryNetwork, memoryStorage } from 'helios-raft'
import { openCluster } from 'helios-raft/cluster'
import { cacheIn } from './cache.mjs'
import { follow } from './follow.mjs'
import { showPresence } from './presence.mjs'

const transport = new MemoryNetwork().transport('a')
const cluster = await openCluster({ id: 'a', storage: memoryStorage(), transport, node: { logger: consoleLogger('silent') } })
const [map, copy] = [cluster.map('settings'), new Map()]
const following = follow(map, copy)
await map.set('a', 1)
await map.set('b', 2)
await map.delete('a')
const shown = showPresence(map, 'online', 'here')
while (!map.has('online')) await map.set('b', 2)
await map.delete('online')
while (!map.has('online')) await map.set('b', 2)
const cache = cacheIn(cluster)
await cache.set('key', { text: 'a cached value' })
const { text } = await cache.get('key')
await cluster.close()
await Promise.all([following, shown])
console.log([...copy].join(' '), 'and', text)
`
