// Measures the cost of a write and the replication lag. Run `node benchmarks/map-writes.mjs [CHECKOUT...]` (default:
// this package). Each checkout must be built. Checkouts are interleaved round by round, so that background load affects
// them equally. All logs are in memory.
// `alone` is one `openCluster` process that writes to a map, `map` is three of them over TCP, and `node` is three bare
// nodes. The leader does the writes. Lag is the time from the leader's response until a follower has applied the write,
// on the machine's shared clock. CPU time is summed over all processes. The environment variables ROUNDS, LONE_WRITES
// and LOAD_SECONDS set the length of a run.
import { fork } from 'node:child_process'
import { once } from 'node:events'
import { resolve } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { freePorts } from '../scripts/compat/free-ports.mjs'

const ROUNDS = Number(process.env.ROUNDS ?? 5)
const LONE_WRITES = Number(process.env.LONE_WRITES ?? 60)
const SECONDS = Number(process.env.LOAD_SECONDS ?? 2)
const CALLERS = [1, 64, 256]
const FIRST_WRITES = 4_000

const nowMs = () => Number(process.hrtime.bigint()) / 1e6
const quantile = (values, share) =>
  values.toSorted((one, other) => one - other)[Math.floor((values.length - 1) * share)]

/**
 * Resolves with the node and a function that writes a number. `onApplied` is called with each number that this process
 * applies.
 */
async function open({ checkout, layer, id, members }, onApplied) {
  const load = (part) => import(pathToFileURL(resolve(checkout, 'dist', part, 'index.js')))
  const { consoleLogger, memoryStorage, RaftNode } = await load('.')
  const logger = consoleLogger('error')
  if (layer !== 'node') {
    const { openCluster } = await load('cluster')
    const cluster = await openCluster({ id, members, insecure: true, storage: memoryStorage(), node: { logger } })
    await cluster.sync({ timeoutMs: 30_000 })
    const [map, lone] = [cluster.map('values'), cluster.map('lone')]
    void (async () => {
      for await (const { value } of lone.watch()) onApplied(value)
    })()
    return { node: cluster.node, write: (number) => (number > 0 ? lone : map).set('key', number) }
  }
  const { TcpTransport } = await load('transports/tcp')
  const node = new RaftNode({
    ...{ id, logger, ...memoryStorage() },
    bootstrap: Object.entries(members).map(([member, address]) => ({ id: member, address })),
    transport: new TcpTransport({ listen: members[id], insecure: true }),
    stateMachine: { apply: onApplied, async *snapshot() {}, async restore() {} },
  })
  await node.start()
  await node.ready({ timeoutMs: 30_000 })
  return { node, write: (number) => node.propose(number) }
}

/** Runs one of the three processes. Isolated writes, which measure lag, are numbered from 1; all other writes are 0. */
async function serve(setup) {
  const appliedAt = []
  const { node, write } = await open(setup, (number) => void (number > 0 && (appliedAt[number - 1] = nowMs())))
  const calls = {
    isLeader: () => node.isLeader,
    appliedAt: () => appliedAt,
    cpuUs: () => process.cpuUsage().user + process.cpuUsage().system,
    async lone() {
      const answeredAt = []
      for (let number = 1; number <= LONE_WRITES; number++) {
        await sleep(20 + 20 * Math.random())
        await write(number)
        answeredAt.push(nowMs())
      }
      return answeredAt
    },
    async load({ callers, writes = Number.MAX_SAFE_INTEGER, seconds = 600 }) {
      const until = nowMs() + seconds * 1_000
      let count = 0
      const call = async () => {
        for (; count < writes && nowMs() < until; count++) await write(0)
      }
      await Promise.all(Array.from({ length: callers }, call))
      return count
    },
  }
  process.on('message', async ([call, request]) => process.send(await calls[call](request)))
  process.on('disconnect', () => process.exit(0))
  process.send('open')
}

async function freeAddresses(ids) {
  return Object.fromEntries((await freePorts(ids.length)).map((port, at) => [ids[at], `127.0.0.1:${port}`]))
}

async function ask(child, call, request) {
  child.send([call, request])
  return (await once(child, 'message'))[0]
}

/** Starts a new cluster and passes the name and value of each measurement to the callback. */
async function measure(checkout, layer, record) {
  const ids = layer === 'alone' ? ['a'] : ['a', 'b', 'c']
  const members = await freeAddresses(ids)
  const all = ids.map((id) => fork(fileURLToPath(import.meta.url), [JSON.stringify({ checkout, layer, id, members })]))
  const fail = () => {
    throw new Error(`a process of ${checkout} has ended: is it built?`)
  }
  for (const child of all) child.once('exit', fail)
  await Promise.all(all.map((child) => once(child, 'message')))
  const askAll = (call) => Promise.all(all.map((child) => ask(child, call)))
  let leader
  // A new cluster may briefly have no leader.
  while (leader === undefined) leader = all[(await sleep(500).then(() => askAll('isLeader'))).indexOf(true)]
  const cpuUs = async () => (await askAll('cpuUs')).reduce((sum, one) => sum + one)
  const load = async (request) => {
    const before = await cpuUs()
    const count = await ask(leader, 'load', request)
    return { count, usEach: ((await cpuUs()) - before) / count }
  }
  const first = await load({ callers: 1, writes: FIRST_WRITES })
  record(`s of processor time for the first ${FIRST_WRITES} writes, in a row`, (first.usEach * FIRST_WRITES) / 1e6)
  const end = () => {
    for (const child of all) child.off('exit', fail).kill('SIGKILL')
    return Promise.all(all.map((child) => once(child, 'exit')))
  }
  if (layer === 'alone') return end()
  await load({ callers: 64, seconds: SECONDS })
  for (const callers of CALLERS) {
    const { count, usEach } = await load({ callers, seconds: SECONDS })
    record(`µs of processor time a write, ${callers} callers`, usEach)
    record(`writes a second, ${callers} callers`, count / SECONDS)
  }
  const answeredAt = await ask(leader, 'lone')
  await sleep(300)
  for (const follower of all.filter((child) => child !== leader))
    for (const [at, ms] of (await ask(follower, 'appliedAt')).entries()) record('lag', ms - answeredAt[at])
  return end()
}

async function compare(checkouts) {
  console.log(`Medians of ${ROUNDS} rounds (lowest..highest), a column each for ${checkouts.join(', ')}`)
  for (const layer of ['alone', 'map', 'node']) {
    const figures = new Map()
    for (let round = 0; round < ROUNDS; round++) {
      for (let turn = 0; turn < checkouts.length; turn++) {
        const at = (round + turn) % checkouts.length
        await measure(checkouts[at], layer, (name, value) => {
          if (!figures.has(name))
            figures.set(
              name,
              Array.from(checkouts, () => []),
            )
          figures.get(name)[at].push(value)
        })
      }
    }
    const text = (values, share) => String(Number(quantile(values, share).toPrecision(3)))
    const print = (name, cells) =>
      console.log(`${layer}: ${name}`.padEnd(64) + cells.map((cell) => cell.padEnd(26)).join(''))
    for (const [name, columns] of figures) {
      if (name !== 'lag')
        print(
          name,
          columns.map((one) => `${text(one, 0.5)} (${text(one, 0)}..${text(one, 1)})`),
        )
      else
        print(
          'ms of lag in an idle cluster, p50 and p99',
          columns.map((one) => `${text(one, 0.5)}, ${text(one, 0.99)}`),
        )
    }
  }
}

const given = process.argv.slice(2)
if (process.send !== undefined) await serve(JSON.parse(given[0]))
else await compare(given.length > 0 ? given : [fileURLToPath(new URL('..', import.meta.url))])
