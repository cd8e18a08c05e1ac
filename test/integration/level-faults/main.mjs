// Started by `npm run crash -- --level-faults N` as `main.mjs STORE N SEED DIRECTORY`. Injects faults into the nodes of a
// ReplicatedLevel, and checks the clients' history. Prints rounds and failures to stderr, and the totals as JSON to
// stdout. A fifth argument sets the consistency of reads: with `local`, the check must fail.
import { mkdtemp, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { SimulationRandom } from '../../../dist/testing/base/prng.js'
import { checkLinearizability } from '../../../dist/testing/linearizability/index.js'
import { Cluster } from './cluster.mjs'
import { model } from './model.mjs'
import { Rounds } from './rounds.mjs'

/**
 * Timeouts for the linearizability checker, tried in order. Short ones come first, because a checker that finds a
 * violation spends all its remaining time shrinking the history.
 */
const CHECK_TIMEOUTS_MS = [1_000, 5_000, 25_000, 300_000]

const [store, count, seed, parent, consistency = 'linearizable'] = process.argv.slice(2)
const directory = await mkdtemp(join(parent, 'helios-crash-'))
const random = new SimulationRandom(BigInt(seed))
const cluster = new Cluster({ directory, store, consistency }, random.fork('operations'))
const rounds = new Rounds(cluster, random.fork('faults'))
const problems = []
// The parent has exited. Killing the nodes fails the round, which triggers the cleanup.
process.stdin
  .on('end', () => cluster.end(new Error('the run was interrupted')))
  .resume()
  .unref()
try {
  await cluster.bootstrap()
  while (rounds.number < Number(count)) {
    await rounds.next((description) => console.error(`${rounds.number} of ${count}: ${description}`))
  }
  await cluster.finish()
} catch (error) {
  problems.push(`round ${rounds.number}: ${cluster.end(error).message}`)
} finally {
  cluster.end(new Error('the run has ended'))
  await rm(directory, { recursive: true, force: true, maxRetries: 3 })
}

const { history } = cluster
const { verdict, failure } = check(history.operations)
if (verdict !== 'ok') problems.push(failure?.text ?? 'the checker reached no verdict in its time')
const required = { ...history.counts, ...rounds.counts }
const missed = Object.keys(required).filter((name) => required[name] === 0)
if (missed.length > 0) problems.push(`the run has not covered: ${missed.join(', ')}`)
for (const problem of problems) console.error(`seed ${seed}, store ${store}: ${problem}`)
const counts = { ...history.counts, rejected: history.rejected, ...rounds.counts }
console.log(JSON.stringify({ rounds: rounds.number, counts, verdict, violations: problems.length }))

function check(operations) {
  let result
  for (const timeoutMs of CHECK_TIMEOUTS_MS) {
    result = checkLinearizability(model, operations, { timeoutMs })
    if (result.verdict !== 'undecided') break
  }
  return result
}
