// Started by `npm run crash -- --put-backs N` as `put-backs-main.mjs STORE N SEED DIRECTORY`. Each round rolls back the
// disk of one of three processes. Prints rounds and failures to stderr, and the totals as JSON to stdout.
import { mkdtemp, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { SimulationRandom } from '../../../dist/testing/base/prng.js'
import { Cluster } from './cluster.mjs'
import { copyDisk, PUT_BACK_SETTINGS, putBack } from './put-back.mjs'
import { ROOT } from './release.mjs'

/** Longest wait before a copy, and between the copy and the rollback. */
const LONGEST_WAIT_MS = 1_500
/** A boot count is the store's age in seconds, so it can repeat if a node starts more than once a second. */
const BETWEEN_STARTS_MS = 2_000

const [store, rounds, seed, parent] = process.argv.slice(2)
const random = new SimulationRandom(BigInt(seed))
const directory = await mkdtemp(join(parent, 'helios-crash-'))
const cluster = new Cluster({ directory, release: ROOT, settings: { ...PUT_BACK_SETTINGS, store } })
const totals = { putBacks: 0, repaired: 0, hasFailed: false }
// The parent has exited. Killing the nodes fails the round, which triggers the cleanup.
process.stdin
  .on('end', () => cluster.end())
  .resume()
  .unref()
try {
  await cluster.bootstrap()
  while (totals.putBacks < Number(rounds)) await round()
  await cluster.finish()
} catch (error) {
  console.error(`put-back ${totals.putBacks} of seed ${seed}, store ${store}: ${error.message}`)
  totals.hasFailed = true
} finally {
  cluster.end()
  await rm(directory, { recursive: true, force: true, maxRetries: 3 })
}
const { writes: acknowledged, lost, doubled, wrongResults } = cluster
console.log(JSON.stringify({ ...totals, acknowledged, lost, invented: doubled + wrongResults }))

async function round() {
  const leader = await cluster.leader()
  const followers = cluster.processes.filter((each) => each !== leader)
  // Chosen by role, so that a seed has the same meaning whichever node won the elections.
  const [victim, other] = random.shuffle([leader, ...followers])
  const alsoKilled = random.chance(0.4) ? other : undefined
  const restarts = random.pick([0, 0, 1, 2])
  const roleOf = (each) => (each === leader ? 'leader' : 'follower')
  const also = alsoKilled === undefined ? '' : `, ${roleOf(other)} ${other.id} is killed too`
  totals.putBacks += 1
  console.error(`${totals.putBacks} of ${rounds}: ${roleOf(victim)} ${victim.id}, restarts=${restarts}${also}`)

  await cluster.pause(random.between(0, LONGEST_WAIT_MS))
  const copy = await copyDisk(victim)
  for (let done = 0; done < restarts; done++) {
    await untilNextStart(victim)
    await cluster.change(victim, ROOT)
  }
  await cluster.transferLeadership(leader)
  await cluster.pause(random.between(0, LONGEST_WAIT_MS))
  // The victim must have acknowledged something that the copy lacks.
  await cluster.newWrite()
  await cluster.compare()
  await untilNextStart(victim, other)
  await putBack(cluster, { victim, copy, alsoKilled })
  totals.repaired += 1
}

async function untilNextStart(...processes) {
  const latest = Math.max(...processes.map(({ readyAt }) => readyAt))
  await cluster.pause(Math.max(0, latest + BETWEEN_STARTS_MS - Date.now()))
}
