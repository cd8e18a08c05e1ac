// `npm run bench:peers`: runs the same load against this library and other systems. Progress goes to stderr, so that
// stdout contains only the result. Exits with 0 on success, 1 on failure (or a missed floor, with --strict), and 2 for
// an invalid command line.
import { packCheckouts } from '../cluster/packages.js'
import { machineConditions } from '../measure/machine.js'
import { errorText } from '../base/error-text.js'
import { checkDirectory, progress, runProgram } from '../base/command-line.js'
import { markdown, writeJson } from '../report/report.js'
import { exitCodeOf, targetLine } from '../report/targets.js'
import { selected, SYSTEMS, systemsOf } from './comparisons.js'
import { compare, verdicts } from './figures.js'
import { buildGoPrograms, goVersions } from './go-programs.js'
import { runLevel } from './level/run.js'
import { parsePeersOptions, USAGE } from './options.js'
import { isInterrupted } from './program-group.js'
import { redisVersion } from './redis.js'
import { runRegions } from './regions/run.js'
import { missingTools, needsGo, skippedLine, systemsWithout } from './registry.js'
import { peersReport } from './report.js'
import { runRounds } from './run.js'

async function run(args: readonly string[]): Promise<number> {
  const options = parsePeersOptions(args)
  // Fail early, before spending minutes on the build.
  checkDirectory(options.directory)
  packCheckouts(options.checkouts, progress)
  if (options.keys !== undefined) return runLevel({ ...options, keys: options.keys })
  if (options.roundTrips !== undefined) return runRegions({ ...options, roundTrips: options.roundTrips })
  const missing = missingTools(systemsOf(selected(options, [])))
  const skipped = missing.map(skippedLine)
  const without = [...systemsWithout(missing)]
  for (const line of skipped) progress(line)
  const versions: string[] = []
  if (systemsOf(selected(options, without)).some(needsGo)) {
    progress('building the Go programs, which takes minutes the first time')
    const failure = await buildGoPrograms().then(() => null, errorText)
    if (failure === null) versions.push(...goVersions())
    else {
      without.push(...SYSTEMS.filter(needsGo))
      skipped.push(`failed: the Go programs can't be built: ${failure}`)
    }
  }
  const hasBuilt = skipped.length === missing.length
  const comparisons = selected(options, without)
  if (comparisons.length === 0) {
    console.log(`nothing is measured\n${skipped.join('\n')}`)
    return hasBuilt ? 0 : 1
  }
  if (systemsOf(comparisons).includes('redis')) versions.push(redisVersion())
  const conditions = await machineConditions(options, progress)
  const { failures, ...measured } = await runRounds(options, comparisons, progress)
  for (const [name, why] of failures) skipped.push(`failed: ${name}: ${why}`)
  const compared = compare(selected(options, [...without, ...failures.keys()]), measured.taken)
  const report = peersReport({ conditions, versions, options, ...measured, compared })
  writeJson(options.json, report)
  progress(`written to ${options.json}`)
  const targets = verdicts(compared)
  console.log([markdown(report), '', ...skipped, ...targets.map(targetLine)].join('\n'))
  return hasBuilt && failures.size === 0 ? exitCodeOf(targets, options.strict) : 1
}

const help = { usage: USAGE, command: 'npm run bench:peers -- --help' }
process.exitCode = await runProgram(process.argv.slice(2), { ...help, run, isInterrupted })
