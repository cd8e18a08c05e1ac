// Started by `npm run crash -- --transaction-kills N` as `kills-main.mjs STORE N SEED DIRECTORY`. Each round kills one or
// more members of the bank, and restarts them with either of two releases. Prints rounds and violations to stderr, and
// the totals as JSON to stdout.
import { mkdtemp, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { SimulationRandom } from '../../../dist/testing/base/prng.js'
import { ROOT } from '../upgrade/release.mjs'
import { BankCluster } from './cluster.mjs'

/** The longest wait before a kill. */
const MAX_WAIT_MS = 50
/** The callers hurry before a kill, so that it hits calls in flight, and slow down while a process starts. */
const MAX_IDLE_MS = { beforeKill: 2, afterKill: 400 }

const [store, count, seed, parent] = process.argv.slice(2)
const random = new SimulationRandom(BigInt(seed))
const directory = await mkdtemp(join(parent, 'helios-crash-'))
const cluster = new BankCluster({ directory, store, program: 'first', seed: BigInt(seed) })
const totals = { rounds: 0, counts: { ofLeader: 0, ofAll: 0 }, violations: 0 }
// The parent has exited. Killing the nodes fails the round, which triggers the cleanup.
process.stdin
  .on('end', () => cluster.end(new Error('the run was interrupted')))
  .resume()
  .unref()
try {
  await cluster.bootstrap()
  while (totals.rounds < Number(count)) await round()
  const { figures, problems } = await cluster.finish()
  for (const problem of problems) console.error(problem)
  Object.assign(totals.counts, figures)
  totals.violations = problems.length
} catch (error) {
  console.error(`round ${totals.rounds} of seed ${seed}, store ${store}: ${cluster.end(error).message}`)
  totals.violations = 1
} finally {
  cluster.end()
  await rm(directory, { recursive: true, force: true, maxRetries: 3 })
}
console.log(JSON.stringify(totals))

async function round() {
  cluster.callers.maxIdleMs = MAX_IDLE_MS.beforeKill
  await cluster.newAnswers()
  await cluster.pause(random.between(0, MAX_WAIT_MS))
  const leader = await cluster.leader()
  const follower = random.pick(cluster.processes.filter((each) => each !== leader))
  // Chosen by role, so that a seed has the same meaning whichever node won the elections.
  let victims = [random.chance(0.7) ? leader : follower]
  if (random.chance(0.05)) victims = cluster.processes
  totals.rounds += 1
  if (victims.includes(leader)) totals.counts.ofLeader += 1
  if (victims.length > 1) totals.counts.ofAll += 1
  const names = victims.map((each) => `${each === leader ? 'leader' : 'follower'} ${each.id}`)
  console.error(`${totals.rounds} of ${count}: ${names.join(', ')}`)

  await Promise.all(victims.map((victim) => victim.kill()))
  cluster.callers.maxIdleMs = MAX_IDLE_MS.afterKill
  for (const victim of victims) victim.args = [ROOT, random.pick(['first', 'second'])]
  await Promise.all(victims.map((victim) => cluster.start(victim)))
}
