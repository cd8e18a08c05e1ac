// Makes the same seeded random BullMQ calls on a real redis-server and on the cluster. After each call it compares the
// answer, every job, the schedulers, the keys, the rate limit and the events. A difference must match a known one.
//
//   BULLMQ_CALLS=20000 npm test -- test/integration/bullmq    more calls; BULLMQ_FIRST_SEED for other ones
//   BULLMQ_SEED=17 npm test -- test/integration/bullmq        one seed, with all its calls in a failure
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { createRedisBackend } from 'bullmq'
import { consoleLogger, MemoryNetwork, memoryStorage } from 'helios-raft'
import { bullmqBackend } from 'helios-raft/bullmq'
import { openCluster } from 'helios-raft/cluster'
import { expect, it, onTestFinished } from 'vitest'
import { has } from '../../support/facilities.js'
import { freePorts } from '../../support/free-addresses.js'
import { SeededRandom } from '../../support/seeded-random.js'
import { tempDirectory } from '../../support/temp-directory.js'
import { bySize } from '../../support/test-size.js'
import { type Difference, KNOWN_DIFFERENCES } from './known-differences.js'
import { type Call, randomCall } from './random-calls.js'
import { LONG_MS, normalized, Side, type View } from './side.js'

const CALLS = Number(process.env['BULLMQ_CALLS'] ?? bySize({ standard: 500, full: 1_500 }))
const FIRST_SEED = Number(process.env['BULLMQ_FIRST_SEED'] ?? 1)
const ONLY_SEED = process.env['BULLMQ_SEED']
const CALLS_PER_SEED = 50
const STARTED = 1_800_000_000_001

/** Whether `npm run bullmq` is testing another BullMQ release, whose behaviour may differ from the reviewed one. */
const isOtherRelease = process.env['BULLMQ_FOLDER'] !== undefined

let now = STARTED

interface Tally {
  calls: number
  readonly explained: Record<string, number>
  readonly unexplained: string[]
}

async function startRedis(): Promise<{ host: string; port: number }> {
  const host = '127.0.0.1'
  const [port = 0] = await freePorts(1)
  const flags = ['--bind', host, '--port', String(port), '--save', '', '--dir', tempDirectory('helios-redis-')]
  const server = spawn('redis-server', flags)
  onTestFinished(() => void server.kill('SIGKILL'))
  await new Promise((resolve, reject) => {
    let output = ''
    server.stdout.on('data', (data) => /ready to accept/i.test((output += String(data))) && resolve(null))
    once(server, 'exit').then(() => reject(new Error(`redis-server ended: ${output}`)), reject)
  })
  return { host, port }
}

async function viewAfter(call: Call, side: Side): Promise<View> {
  const answer = await call.run(side).catch((error: Error) => `throws ${error.message.split('\n')[0]}`)
  return { answer: normalized(answer), ...(await side.view()) }
}

/**
 * Makes random calls on Redis and the cluster and compares the effects. Stops early once the two sides' jobs have
 * diverged.
 */
async function compare(seed: number, [onRedis, onCluster]: readonly [Side, Side], tally: Tally): Promise<void> {
  const random = new SeededRandom(seed)
  const history = [] as string[]
  const earlier: Difference['earlier'][number][] = []
  let [before] = await Promise.all([onRedis.view(), onCluster.view()])
  for (let step = 0; step < CALLS_PER_SEED; step++) {
    now += random.oneIn(8) ? 1_500 : 7
    const call = randomCall(random, before, `s${seed}`)
    const [redis, cluster] = await Promise.all([viewAfter(call, onRedis), viewAfter(call, onCluster)])
    tally.calls += 1
    history.push(`${call.queue}.${call.name} ${JSON.stringify(call.args)} -> ${JSON.stringify(redis['answer'])}`)
    const paths = Object.keys({ ...redis, ...cluster }).filter(
      (path) => redis[path] !== cluster[path] && JSON.stringify(redis[path]) !== JSON.stringify(cluster[path]),
    )
    const difference: Difference = { call, before, redis, cluster, paths, earlier: [...earlier] }
    earlier.push({ call, before })
    before = redis
    if (paths.length === 0) continue
    const [name] = Object.entries(KNOWN_DIFFERENCES).find(([, applies]) => applies(difference)) ?? []
    if (name !== undefined) tally.explained[name] = (tally.explained[name] ?? 0) + 1
    else {
      const lines = paths
        .slice(0, 6)
        .map((path) => `  ${path}: Redis ${JSON.stringify(redis[path])}, cluster ${JSON.stringify(cluster[path])}`)
      tally.unexplained.push([`seed ${seed}, call ${step}:`, ...history.slice(ONLY_SEED ? 0 : -1), ...lines].join('\n'))
      console.log(tally.unexplained.at(-1))
    }
    if (paths.some((path) => path !== 'answer' && !path.endsWith('.events'))) return
  }
}

async function runSeed(seed: number, connection: object, tally: Tally): Promise<void> {
  now = STARTED
  const transport = new MemoryNetwork().transport('a')
  const node = { logger: consoleLogger('error') }
  const cluster = await openCluster({ id: 'a', storage: memoryStorage(), transport, aliveMs: 600_000, node })
  const options = {
    connection: { ...connection, enableAutoPipelining: true },
    prefix: `s${seed}`,
    ...(seed % 3 === 0 && { limiter: { max: 4, duration: LONG_MS } }),
  }
  const sides = [new Side(createRedisBackend, options), new Side(bullmqBackend(cluster), options)] as const
  try {
    await Promise.all(sides.map((side) => side.ready()))
    await compare(seed, sides, tally)
  } finally {
    await Promise.all(sides.map((side) => side.close()))
    await cluster.close()
  }
}

it.runIf(has('redisServer') && !isOtherRelease)(
  `${CALLS} random BullMQ calls have the same effect on the cluster as on Redis, apart from the known differences`,
  { timeout: 90_000 + 300 * CALLS },
  async () => {
    const connection = await startRedis()
    // Replace `Date.now` directly, because a spy would record each of millions of calls.
    const realNow = Date.now
    Date.now = () => now
    onTestFinished(() => void (Date.now = realNow))
    const tally: Tally = { calls: 0, explained: {}, unexplained: [] }
    if (ONLY_SEED) for (const seed of ONLY_SEED.split(',')) await runSeed(Number(seed), connection, tally)
    else for (let seed = FIRST_SEED; tally.calls < CALLS; seed++) await runSeed(seed, connection, tally)
    console.log(`${tally.calls} calls, ${tally.unexplained.length} unexplained differences, known:`, tally.explained)
    expect(tally.unexplained.map((text) => text.split('\n')[0])).toEqual([])
  },
)

it('the BullMQ reference page explains every known difference from Redis', () => {
  const page = readFileSync(new URL('../../../docs/reference/bullmq.md', import.meta.url), 'utf8')
  expect(Object.keys(KNOWN_DIFFERENCES).filter((name) => !page.includes(`| ${name} |`))).toEqual([])
})
