// `npm run crash -- --put-backs N` starts this: `put-backs-main.mjs STORE N SEED DIRECTORY`. In each round the disk of one of three
// processes goes back in time. Rounds and failures on stderr, the totals as JSON on stdout.
import { mkdtemp, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { SimulationRandom } from '../../../dist/testing/base/prng.js'
import { Cluster } from './cluster.mjs'
import { copyDisk, PUT_BACK_SETTINGS, putBack } from './put-back.mjs'
import { ROOT } from './release.mjs'

/** Longest time before a copy, and between it and the put-back. */
const LONGEST_WAIT_MS = 1_500
/** A boot count is the store's age in seconds. It can repeat if a node starts more often than that age rises. */
const BETWEEN_STARTS_MS = 2_000

const [store, rounds, seed, parent] = process.argv.slice(2)
const random = new SimulationRandom(BigInt(seed))
const directory = await mkdtemp(join(parent, 'helios-crash-'))
const cluster = new Cluster({ directory, release: ROOT, settings: { ...PUT_BACK_SETTINGS, store } })
const totals = { putBacks: 0, repaired: 0, hasFailed: false }
// Its parent is gone. Ending the nodes makes the round fail, which cleans up.
process.stdin
  .on('end', () => cluster.end())
  .resume()
  .unref()
try {
  await cluster.found()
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
  // Drawn by role, so that a seed means the same whoever won the elections.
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
  await cluster.makeLeader(leader)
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
