// Started by `npm run crash -- --state-kills N` as `main.mjs STORE N SEED DIRECTORY`. Kills nodes whose states are on
// disk, and stops at the first violation. Prints rounds and failures to stderr, and the totals as JSON to stdout.
import { mkdtemp, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { SimulationRandom } from '../../../dist/testing/base/prng.js'
import { Cluster } from './cluster.mjs'
import { KILL_POINTS } from './kill-points.mjs'
import { Rounds } from './rounds.mjs'

const [store, count, seed, parent] = process.argv.slice(2)
const directory = await mkdtemp(join(parent, 'helios-crash-'))
const cluster = new Cluster({ directory, store })
const rounds = new Rounds(cluster, new SimulationRandom(BigInt(seed)))
let round = 0
let violations = 0
// The parent has exited. Killing the nodes fails the round, which triggers the cleanup.
process.stdin
  .on('end', () => cluster.end(new Error('the run was interrupted')))
  .resume()
  .unref()
try {
  await cluster.bootstrap()
  while (round < Number(count)) {
    round += 1
    await rounds.next((description) => console.error(`${round} of ${count}: ${description}`))
  }
  await cluster.finish()
  if (round >= KILL_POINTS.length) requireCoverage()
} catch (error) {
  console.error(`round ${round} of seed ${seed}, store ${store}: ${cluster.end(error).message}`)
  violations += 1
} finally {
  cluster.end(new Error('the run has ended'))
  await rm(directory, { recursive: true, force: true, maxRetries: 3 })
}
const { acknowledged, retries, skipped } = cluster
console.log(JSON.stringify({ rounds: round, points: rounds.counts, acknowledged, retries, skipped, violations }))

function requireCoverage() {
  const missed = rounds.counts.filter(({ kills }) => kills === 0).map(({ point }) => point)
  if (missed.length > 0) throw new Error(`no node was killed at ${missed.join(', ')}`)
  if (cluster.skipped === 0) throw new Error('no retry was for a command that a state had skipped')
}
