// `npm run sim`: runs seeds, prints progress and violations on stderr, and ends with one key=value line on stdout.
// Exits with 0 on success, 1 on a violation or if a long run missed a required coverage bucket, and 2 on a usage error.
import { closeSync, openSync, writeFileSync, writeSync } from 'node:fs'
import { join } from 'node:path'
import { textOf } from '../../../../dist/base/errors.js'
import { runSeedGuarded } from './guarded-run.js'
import { prepareHistories, writeHistory } from './history-file.js'
import type { SimulationPlan } from '../plan/plan.js'
import { flagsOf, readScript, runPlan, shrinkSeed } from './script-commands.js'
import type { SeedResult } from './run-seed.js'
import { runSeeds, threadsFor } from './seed-runner.js'
import { UsageError } from '../base/command-line.js'
import { parseSimArguments, SIM_USAGE, type SimArguments } from './sim-arguments.js'
import { SimTotals } from './sim-totals.js'
import { isLayerProfile } from '../swarm/swarm.js'

/** Maximum number of violations printed in full. Further ones are only counted. */
const MAX_PRINTED = 20

async function main(argv: readonly string[]): Promise<number> {
  const options = parseSimArguments(argv)
  if (options.wantsHelp) {
    console.log(SIM_USAGE)
    return 0
  }
  if (options.wantsShrink) return shrink(options)
  const plan = options.scriptFile === undefined ? undefined : withFile('--script', options.scriptFile, readScript)
  const { historiesTo } = options
  if (historiesTo !== undefined) prepareHistories(historiesTo)
  const totals = new SimTotals(options.profile)
  const startedMs = performance.now()
  const onResult = (result: SeedResult): void => {
    totals.add(result)
    if (historiesTo !== undefined && result.history !== undefined) {
      writeHistory(join(historiesTo, historyName(result, options)), result.history)
    }
    if (result.violation !== null) reportViolation(result, options, totals)
    if (totals.seeds % 100 === 0) {
      console.error(`${totals.seeds} of ${options.seedCount} seeds, ${totals.violations} violations`)
    }
  }
  if (options.traceFile !== undefined) onResult(await runTraced(options, options.traceFile, plan))
  else if (plan !== undefined) onResult(await runPlan(plan, options.bug))
  else await runSeeds({ ...options, wantsHistory: historiesTo !== undefined }, onResult)
  const { missing } = totals
  console.error(totals.speedLine({ elapsedMs: performance.now() - startedMs, threads: threadsFor(options.seedCount) }))
  console.error(totals.tracesLine)
  console.error(totals.coverageLine)
  if (missing.length > 0) console.error(`no run hit what each long run must: ${missing.join(', ')}`)
  if (options.corpusFile !== undefined) writeFileSync(options.corpusFile, totals.corpus)
  console.log(totals.line(plan === undefined ? options.profile : 'script'))
  return totals.violations === 0 && missing.length === 0 ? 0 : 1
}

/** Returns a history file name that is unique to the run's seed and flags. */
function historyName({ seed }: SeedResult, options: SimArguments): string {
  return `sim-${seed}${flagsOf(options).replaceAll(/ -*/g, '-')}.ndjson`
}

async function shrink({ firstSeed: seed, profile, like, bug, shrinkRuns: maxRuns }: SimArguments): Promise<number> {
  const file = `shrunk-${seed}.txt`
  const onProgress = (text: string): void => console.error(text)
  const { result, script, line } = await shrinkSeed({ seed, profile, like, bug, maxRuns, file, onProgress })
  if (script !== null) console.log(script)
  else if (result.check !== null) console.error(`seed ${seed} fails, but its plan alone does not: nothing to shrink`)
  console.log(line)
  return result.check === null ? 0 : 1
}

/** Calls `use` on the file and reports any failure to read or write it as a usage error. */
function withFile<T>(flag: string, file: string, use: (file: string) => T): T {
  try {
    return use(file)
  } catch (error) {
    throw new UsageError(`${flag} ${file}: ${(error as Error).message}`)
  }
}

function reportViolation({ seed, violation }: SeedResult, options: SimArguments, totals: SimTotals): void {
  if (totals.violations > MAX_PRINTED) return
  const { scriptFile } = options
  if (scriptFile !== undefined) return console.error(`violation in ${scriptFile}: ${violation}`)
  const more = flagsOf(options)
  console.error(`violation in seed ${seed}, after ${totals.seeds} seeds: ${violation}`)
  console.error(`  replay: npm run sim -- --seed ${seed} --seeds 1${more} --trace trace-${seed}.ndjson`)
  if (!isLayerProfile(options.profile)) console.error(`  shrink: npm run sim -- --seed ${seed}${more} --shrink`)
  if (totals.violations === MAX_PRINTED) console.error('further violations are only counted')
}

async function runTraced(
  { firstSeed, profile, like, bug, historiesTo }: SimArguments,
  file: string,
  plan: SimulationPlan | undefined,
): Promise<SeedResult> {
  const descriptor = withFile('--trace', file, (path) => openSync(path, 'w'))
  const lines: string[] = []
  const flush = (): void => {
    if (lines.length > 0) writeSync(descriptor, `${lines.splice(0).join('\n')}\n`)
  }
  try {
    const onTrace = (line: string): void => {
      if (lines.push(line) >= 1_000) flush()
    }
    const wantsHistory = historiesTo !== undefined
    const result = await runSeedGuarded(plan?.seed ?? firstSeed, { profile, like, bug, wantsHistory, onTrace, plan })
    flush()
    console.error(`traceHash ${result.traceHash}, trace in ${file}`)
    return result
  } finally {
    closeSync(descriptor)
  }
}

try {
  process.exitCode = await main(process.argv.slice(2))
} catch (error) {
  const isUsage = error instanceof UsageError
  console.error(isUsage ? `${error.message}\n${SIM_USAGE}` : `sim: ${textOf(error)}`)
  process.exitCode = isUsage ? 2 : 1
}
