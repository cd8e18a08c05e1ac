// `npm run crash`: kills a process that is writing to a log store, flips bits in its files, or damages them in other
// ways, and checks what the store reports afterwards. It can also roll back the disks of a cluster, kill nodes that
// have states on disk or run transactions, or check a ReplicatedLevel under faults. Prints progress and violations on
// stderr, and one key=value line on stdout, preceded by a table for `--damage` and `--state-kills`. Exits with 0 if
// nothing was lost or invented and every node recovered, 1 otherwise, and 2 on a usage error.
import { tmpdir } from 'node:os'
import { UsageError } from '../base/command-line.js'
import { CRASH_USAGE, parseCrashArguments } from './crash-arguments.js'
import { runDamage } from './damage-run.js'
import { damageTable } from './damage-table.js'
import { runFlips } from './flip-run.js'
import { runKills } from './kill-run.js'
import { runLevelFaults } from './level-fault-run.js'
import { runRollbacks } from './rollback-run.js'
import { killPointTable, runStateKills } from './state-kill-run.js'
import { runTransactionKills } from './transaction-kill-run.js'

const RUNS = {
  kills: kill,
  flips: flip,
  'put-backs': putBack,
  'state-kills': killStates,
  'level-faults': levelFaults,
  'transaction-kills': killTransactions,
  damage,
}

async function main(argv: readonly string[]): Promise<number> {
  const { stores, task, count, seed, directory = tmpdir(), wantsHelp } = parseCrashArguments(argv)
  if (wantsHelp) {
    console.log(CRASH_USAGE)
    return 0
  }
  let isWrong = false
  for (const store of stores) {
    const options = { store, seed, directory, onProgress: (line: string): void => console.error(line) }
    const { text, wrongs } = await RUNS[task](options, count)
    console.log(text)
    if (wrongs > 0) isWrong = true
  }
  return isWrong ? 1 : 0
}

type Options = Omit<Parameters<typeof runKills>[0], 'kills'>

/** A run's output, and its number of failures. */
interface Outcome {
  readonly text: string
  readonly wrongs: number
}

async function kill(options: Options, kills: number): Promise<Outcome> {
  const { acknowledged, lost, invented, batchRecords } = await runKills({ ...options, kills })
  const found = `acknowledged=${acknowledged} lost=${lost} invented=${invented}`
  return { text: `${storeText(options, batchRecords)} kills=${kills} ${found}`, wrongs: lost + invented }
}

async function flip(options: Options, flips: number): Promise<Outcome> {
  const { reported, unused, lost, invented, batchRecords } = await runFlips({ ...options, flips })
  const found = `reported=${reported} unused=${unused} lost=${lost} invented=${invented}`
  return { text: `${storeText(options, batchRecords)} flips=${flips} ${found}`, wrongs: lost + invented }
}

async function putBack(options: Options, rounds: number): Promise<Outcome> {
  const { putBacks, repaired, acknowledged, lost, invented, hasFailed } = await runRollbacks({ ...options, rounds })
  const found = `repaired=${repaired} acknowledged=${acknowledged} lost=${lost} invented=${invented}`
  return { text: `store=${options.store} putBacks=${putBacks} ${found}`, wrongs: lost + invented + Number(hasFailed) }
}

async function killStates(options: Options, count: number): Promise<Outcome> {
  const { rounds, points, acknowledged, retries, skipped, violations } = await runStateKills({
    ...options,
    rounds: count,
  })
  const found = `acknowledged=${acknowledged} retries=${retries} skipped=${skipped} violations=${violations}`
  return {
    text: `${killPointTable(points)}\n\nstore=${options.store} stateKills=${rounds} ${found}`,
    wrongs: violations,
  }
}

async function levelFaults(options: Options, count: number): Promise<Outcome> {
  const { rounds, counts, verdict, violations } = await runLevelFaults({ ...options, rounds: count })
  const found = Object.entries({ ...counts, verdict, violations }).map(([name, value]) => `${name}=${value}`)
  return { text: `store=${options.store} levelFaults=${rounds} ${found.join(' ')}`, wrongs: violations }
}

async function killTransactions(options: Options, count: number): Promise<Outcome> {
  const { rounds, counts, violations } = await runTransactionKills({ ...options, rounds: count })
  const found = Object.entries({ ...counts, violations }).map(([name, value]) => `${name}=${value}`)
  return { text: `store=${options.store} transactionKills=${rounds} ${found.join(' ')}`, wrongs: violations }
}

async function damage(options: Options): Promise<Outcome> {
  const { rows, batchRecords } = await runDamage(options)
  const lost = rows.filter((row) => row.lost !== null).length
  const found = `damages=${rows.length} lost=${lost}`
  return { text: `${damageTable(rows)}\n\n${storeText(options, batchRecords)} ${found}`, wrongs: lost }
}

function storeText({ store }: Options, batchRecords: number): string {
  return store === 'wal' ? 'store=wal' : `store=${store} batchRecords=${batchRecords}`
}

try {
  process.exitCode = await main(process.argv.slice(2))
} catch (error) {
  const isUsage = error instanceof UsageError
  console.error(isUsage ? `${error.message}\n${CRASH_USAGE}` : error)
  process.exitCode = isUsage ? 2 : 1
}
