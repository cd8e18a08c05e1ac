// Measures the cost of large values: `node examples/atlas-kv/benchmarks/large-values.mjs [SECONDS]` on a built package. Each row gets three fresh node
// processes. One client writes small values to the leader, one at a time; in most rows a second client writes large values the same way.
// Each figure is shown with its ratio to the first row of its table.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { RespClient } from '../dist/resp/resp-client.js'
import { DemoCluster } from '../dist/tools/demo-cluster.js'
import { freeNodes } from '../dist/tools/local-cluster.js'
import { formatTable } from '../dist/tools/table.js'

const MB = 1_000_000
/** Time for the JIT compiler to warm up. */
const WARM_UP_MS = 1_500
const seconds = Number(process.argv[2] ?? 5)
if (!(seconds > 0)) throw new Error('usage: node large-values.mjs [SECONDS]')

/** Resolves with the duration of each write that started after the warm-up, in ms, in ascending order. */
async function write(port, key, bytes) {
  const client = await RespClient.connect(port)
  const value = 'v'.repeat(bytes)
  const times = []
  const from = performance.now() + WARM_UP_MS
  for (let began = 0; began < from + 1_000 * seconds;) {
    began = performance.now()
    const reply = await client.call('SET', key, value)
    if (reply !== 'OK') throw new Error(`a SET of ${bytes} bytes: ${reply}`)
    if (began >= from) times.push(performance.now() - began)
  }
  client.close()
  return times.sort((one, other) => one - other)
}

async function measure(limit, largeBytes) {
  // The node processes inherit this variable.
  process.env.ATLAS_MAX_VALUE = limit
  const directory = mkdtempSync(join(tmpdir(), 'atlas-large-'))
  const cluster = new DemoCluster({ nodes: await freeNodes(), directory, store: null, security: null })
  try {
    for (const { id } of cluster.nodes) cluster.start(id)
    const leader = await Promise.race([cluster.agreedLeader(), cluster.failure])
    const { resp } = cluster.nodes.find(({ id }) => id === leader)
    const info = async (name) => Number(new RegExp(`${name}:(\\d+)`).exec(await cluster.call(leader, 'INFO'))[1])
    const term = await info('raft_term')
    const [small, large] = await Promise.all([
      write(resp, 'small', 32),
      largeBytes === 0 ? [] : write(resp, 'large', largeBytes),
    ])
    const sum = (times) => times.reduce((all, ms) => all + ms, 0) / 1_000
    return {
      'small SETs a second': small.length / sum(small),
      'their p99, ms': small[Math.floor(0.99 * small.length)],
      ...(largeBytes > 0 && { 'large, MB a second': (large.length * largeBytes) / MB / sum(large) }),
      "leader's memory, MB": (await info('used_memory_rss')) / MB,
      elections: (await info('raft_term')) - term,
    }
  } finally {
    await cluster.end()
    rmSync(directory, { recursive: true, force: true })
  }
}

async function show(title, cases) {
  const results = []
  for (const [, limit, largeBytes] of cases) results.push(await measure(limit, largeBytes))
  const cell = ([name, value]) =>
    name === 'elections' ? String(value) : `${value.toFixed(1)} (${(value / results[0][name]).toFixed(2)})`
  const rows = results.map((result, i) => [cases[i][0], ...Object.entries(result).map(cell)])
  console.log(`${formatTable([title, ...Object.keys(results[0])], rows)}\n`)
}

await show('small values only', [
  ['--max-value 1mb', '1mb', 0],
  ['--max-value 7mb', '7mb', 0],
])
await show(
  'alongside values of',
  [1, 2, 7].map((size) => [`${size} MB`, '7mb', size * MB]),
)
