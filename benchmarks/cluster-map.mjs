// Compares the cost of a replicated map with a plain Map, and checks that its memory stays bounded. Run
// `node benchmarks/cluster-map.mjs [KEYS]` on a built package (default: 100,000 keys). The cluster is a single process
// with in-memory storage. First, reads of the two maps are timed alternately, in CPU time: all keys in random order,
// then a hundred keys repeatedly. Then each key is updated four times, with watchers that consume every change, slow
// watchers, and watchers that never read. Memory is measured after a garbage collection.
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { consoleLogger, MemoryNetwork, memoryStorage } from 'helios-raft'
import { openCluster } from 'helios-raft/cluster'

const ROUNDS = 15
/** Number of watchers of each kind. */
const WATCHERS = 20
const CHANGES = 4
const CONCURRENCY = 250

setFlagsFromString('--expose-gc')
const collect = runInNewContext('gc')
const megabytes = () => {
  collect()
  const { heapUsed, external } = process.memoryUsage()
  return Math.round((heapUsed + external) / 1e6)
}
const median = (values) => values.sort((one, other) => one - other)[values.length >> 1]

const count = Number(process.argv[2] ?? 100_000)
const keys = Array.from({ length: count }, (_, at) => `setting/${(at * 7_919) % count}`)
const transport = new MemoryNetwork().transport('a')
const cluster = await openCluster({
  id: 'a',
  storage: memoryStorage(),
  transport,
  node: { logger: consoleLogger('silent') },
})
const map = cluster.map('settings')

async function setAll(round) {
  for (let from = 0; from < count; from += CONCURRENCY) {
    const some = keys.slice(from, from + CONCURRENCY)
    await Promise.all(some.map((key) => map.set(key, { round, text: 'what a setting may say' })))
  }
}

const empty = megabytes()
await setAll(0)
console.log(`${map.size} keys take ${megabytes() - empty} MB, with the log and its snapshots`)

/** Returns the CPU time per read, in ns. */
function timed(read, some) {
  const times = Math.ceil(count / some.length)
  let sum = 0
  const before = process.cpuUsage()
  for (let at = 0; at < times; at++) for (const key of some) sum += read.get(key).round
  const { user } = process.cpuUsage(before)
  if (sum !== 0) throw new Error('these are the values of round 0')
  return (user * 1_000) / (times * some.length)
}

const plain = new Map(map)
for (const [what, some] of [
  ['all keys', keys],
  ['100 keys', keys.slice(0, 100)],
]) {
  const pairs = Array.from({ length: ROUNDS }, () => [timed(plain, some), timed(map, some)])
  const [ofPlain, ofMap] = [0, 1].map((at) => median(pairs.map((pair) => pair[at])))
  const ratio = median(pairs.map(([one, other]) => other / one)).toFixed(2)
  console.log(`get of ${what}: plain ${ofPlain.toFixed(0)} ns, replicated ${ofMap.toFixed(0)} ns, ratio ${ratio}`)
}
plain.clear()

const delivered = { quick: 0, resets: 0 }
const ending = new AbortController()
const { signal } = ending
async function follow(pauseMs) {
  let version = 0
  for await (const change of map.watch({ signal })) {
    if (change.type === 'reset') delivered.resets += 1
    else if (version > 0 && change.version !== version + 1) throw new Error(`${change.version} after ${version}`)
    version = change.version
    if (pauseMs === 0) delivered.quick += 1
    else await new Promise((resolve) => setTimeout(resolve, pauseMs))
  }
}
const watchers = Array.from({ length: 2 * WATCHERS }, (_, at) => follow(at % 2 === 0 ? 0 : 500))
const never = Array.from({ length: WATCHERS }, () => map.watch({ signal }))
for (let round = 1; round <= CHANGES; round++) {
  await setAll(round)
  console.log(`${round * count} changes later, under ${3 * WATCHERS} watchers: ${megabytes() - empty} MB`)
}
ending.abort()
await Promise.all(watchers)
console.log(
  `told ${delivered.quick} changes to quick readers, ${delivered.resets} resets to slow ones, nothing to ${never.length}`,
)
await cluster.close()
