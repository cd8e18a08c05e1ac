// Measures the effect of timeouts, batching and snapshots, for the figures in docs/how-to/tune.md. Run
// `node benchmarks/tuning.mjs` on a built package. `failovers` runs real nodes in virtual time, so its output is the
// same on every machine; `batches` and `starts` need an idle machine.
// Pass a name as an argument to run only that measurement.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { MemoryNetwork, RaftNode } from 'helios-raft'
import { SimulatedCluster } from 'helios-raft/testing'
import { walStorage } from 'helios-raft/wal'

const RUNS = 40
const COMMAND = 'x'.repeat(100)
const TIMINGS = [
  { electionTimeoutMs: 150, heartbeatIntervalMs: 50 },
  { electionTimeoutMs: 500, heartbeatIntervalMs: 100 },
  { electionTimeoutMs: 1_000, heartbeatIntervalMs: 200 },
  { electionTimeoutMs: 3_000, heartbeatIntervalMs: 500 },
]
const machine = () => ({ apply: () => 0, async *snapshot() {}, async restore() {} })
const sorted = (numbers) => numbers.toSorted((a, b) => a - b)

async function simulated(options, seed, use) {
  const cluster = new SimulatedCluster({ stateMachine: machine, seed, cluster: { voters: 3, options } })
  await cluster.inject({ type: 'link', lossRatio: 0, duplicateRatio: 0, latencyMs: [1, 1] })
  while (cluster.leader === null) await cluster.advance(10)
  await cluster.settle(cluster.leader.propose(COMMAND, { timeoutMs: 60_000 }))
  return use(cluster)
}

/** Measures how long writes are unavailable after the leader is partitioned away, as if its machine had failed. */
async function downtimeMs(options, seed) {
  return simulated(options, seed, async (cluster) => {
    await cluster.advance(1_000 + 37 * seed)
    const lost = cluster.leader.id
    const others = cluster.live.map(({ id }) => id).filter((id) => id !== lost)
    await cluster.inject({ type: 'partition', groups: [[lost], others] })
    const from = cluster.nowMs
    while (cluster.leader === null || cluster.leader.id === lost) await cluster.advance(5)
    await cluster.settle(cluster.leader.propose(COMMAND, { timeoutMs: 60_000 }))
    return cluster.nowMs - from
  })
}

async function failovers() {
  for (const options of TIMINGS) {
    const times = []
    for (let seed = 1; seed <= RUNS; seed++) times.push(await downtimeMs(options, seed))
    const [median, worst] = [sorted(times)[RUNS / 2], Math.max(...times)].map(Math.round)
    console.log(`away electionTimeoutMs=${options.electionTimeoutMs} medianMs=${median} worstMs=${worst}`)
  }
}

async function nodesIn(directory, ids) {
  const network = new MemoryNetwork()
  const bootstrap = ids.map((id) => ({ id, address: id }))
  const nodes = ids.map((id) => {
    const storage = walStorage({ directory: join(directory, id) })
    const snapshot = { everyEntries: Number.POSITIVE_INFINITY, everyBytes: Number.POSITIVE_INFINITY }
    return new RaftNode({
      id,
      bootstrap,
      stateMachine: machine(),
      transport: network.transport(id),
      snapshot,
      ...storage,
    })
  })
  await Promise.all(nodes.map((node) => node.start()))
  await Promise.all(nodes.map((node) => node.ready()))
  return nodes
}

/** Measures one client's throughput of small writes on three nodes, with and without batching. */
async function batches(directory) {
  const nodes = await nodesIn(directory, ['a', 'b', 'c'])
  const leader = nodes.find((node) => node.isLeader)
  const many = Array.from({ length: 100 }, () => COMMAND)
  const ways = {
    'one by one': async () => {
      for (const command of many) await leader.propose(command)
    },
    '100 calls at once': () => Promise.all(many.map((command) => leader.propose(command))),
    'proposeMany of 100': () => leader.proposeMany(many),
  }
  for (const round of ['warm-up', 'measured']) {
    for (const [way, send] of Object.entries(ways)) {
      const from = performance.now()
      let count = 0
      while (performance.now() - from < 2_000) {
        await send()
        count += many.length
      }
      const rate = Math.round((count * 1_000) / (performance.now() - from))
      if (round === 'measured') console.log(`batches way="${way}" writesPerSecond=${rate}`)
    }
  }
  await Promise.all(nodes.map((node) => node.stop({ transferMs: 0 })))
}

/** Measures how long a node takes to become ready, by the number of entries to replay. */
async function starts(directory) {
  const many = Array.from({ length: 10_000 }, () => COMMAND)
  for (const entries of [10_000, 100_000, 1_000_000]) {
    const place = join(directory, String(entries))
    const [node] = await nodesIn(place, ['a'])
    for (let count = 0; count < entries; count += many.length) await node.proposeMany(many)
    await node.stop({ transferMs: 0 })
    const times = []
    for (let start = 1; start <= 3; start++) {
      const from = performance.now()
      const [again] = await nodesIn(place, ['a'])
      times.push(performance.now() - from)
      await again.stop({ transferMs: 0 })
    }
    console.log(`start entries=${entries} readyMs=${sorted(times).map(Math.round).join(',')}`)
  }
}

const only = process.argv[2]
const directory = mkdtempSync(join(tmpdir(), 'helios-tuning-'))
try {
  for (const question of [failovers, batches, starts])
    if (only === undefined || only === question.name) await question(directory)
} finally {
  rmSync(directory, { recursive: true })
}
