// `npm run clients`: starts a three-node cluster, runs each client library's trial against it, and prints a table.
// Exits with 0 if all pass, 1 if any fails, and 2 on a usage error. A trial whose prerequisites are missing is listed
// as not tried, which is a failure with REQUIRE_FACILITIES=1.
import { formatTable } from '../../../dist/tools/table.js'
import { NotTried, type Trial } from './trial.js'
import { TrialCluster } from './trial-cluster.js'
import { TRIALS } from './trials.js'

const USAGE = `usage: npm run clients [-- WORD ... | --differences]

Tries client libraries for Redis with a cluster of Atlas KV. With words, only those whose name or job has one of them.
--differences sends the same commands to Atlas KV and to a redis-server instead, and shows where the answers differ, and why.`
/** Timeout after which a trial is considered hung. */
const TRIAL_MS = 180_000

interface Outcome {
  readonly version: string
  readonly result: string
  readonly isFailure: boolean
}

async function main(words: readonly string[]): Promise<number> {
  if (words.length === 1 && words[0] === '--differences') return showDifferences()
  if (words.some((word) => word.startsWith('-'))) {
    const wantsHelp = words.includes('--help') || words.includes('-h')
    console[wantsHelp ? 'log' : 'error'](USAGE)
    return wantsHelp ? 0 : 2
  }
  const chosen = TRIALS.filter(({ library, tried }) => {
    return words.length === 0 || words.some((word) => `${library} ${tried}`.toLowerCase().includes(word.toLowerCase()))
  })
  const cluster = await TrialCluster.start()
  const rows: string[][] = []
  let failures = 0
  try {
    for (const trial of chosen) {
      console.error(`${trial.library}: ${trial.tried} ...`)
      const { version, result, isFailure } = await outcomeOf(trial, cluster)
      rows.push([trial.library, version, trial.tried, result])
      if (isFailure) failures += 1
    }
  } finally {
    await cluster.stop()
  }
  console.log(formatTable(['library', 'version', 'what was tried', 'result'], rows))
  console.log(`\n${rows.length} tried, ${failures} failed`)
  return failures === 0 && rows.length > 0 ? 0 : 1
}

async function showDifferences(): Promise<number> {
  const { compareServers } = await import('./differences/compare-servers.js')
  const cluster = await TrialCluster.start()
  try {
    const { rows, count, unexplained } = await compareServers(await cluster.followerPort())
    console.log(formatTable(['command', 'tried', 'differ', 'reason'], rows))
    console.log(`\n${count} answers compared, ${unexplained.length} differ without a known reason`)
    for (const line of unexplained) console.log(line)
    return unexplained.length === 0 && count > 0 ? 0 : 1
  } finally {
    await cluster.stop()
  }
}

async function outcomeOf(trial: Trial, cluster: TrialCluster): Promise<Outcome> {
  let version = '-'
  let timer: NodeJS.Timeout | undefined
  const late = new Promise<never>((_resolve, reject) => {
    timer = setTimeout(() => reject(new Error(`no end after ${TRIAL_MS / 1000} s`)), TRIAL_MS)
  })
  try {
    version = await trial.version()
    return { version, result: `ok: ${await Promise.race([trial.run(cluster), late])}`, isFailure: false }
  } catch (error) {
    const text = error instanceof Error ? error.message : String(error)
    if (error instanceof NotTried) {
      return { version, result: `not tried: ${text}`, isFailure: process.env['REQUIRE_FACILITIES'] === '1' }
    }
    return { version, result: `FAILED: ${text}`, isFailure: true }
  } finally {
    clearTimeout(timer)
  }
}

process.exitCode = await main(process.argv.slice(2))
