// `npm run bugs`: runs the simulator against each seeded bug until a seed ends with a violation. Prints progress on
// stderr, and a table followed by one key=value line on stdout. Exits with 0 if every bug was found, 1 if one was not,
// and 2 on a usage error. A search for all bugs also saves its table in data/bugs.
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { availableParallelism, cpus } from 'node:os'
import { dirname } from 'node:path'
import { textOf } from '../../../../dist/base/errors.js'
import { UsageError } from '../base/command-line.js'
import { bugNames } from '../bugs/index.js'
import { markdownTable, rowsOf, summaryLine, TABLE_BEGIN, TABLE_END, textTable, withTable } from './bug-table.js'
import { BUGS_USAGE, type BugsArguments, parseBugsArguments } from './bugs-arguments.js'
import { runHunts } from './search.js'
import type { BugSearch, SearchResult } from './search-plan.js'

const RESULTS_FILE = 'data/bugs/results.md'

async function main(argv: readonly string[]): Promise<number> {
  const options = parseBugsArguments(argv)
  if (options.wantsHelp) {
    console.log(BUGS_USAGE)
    return 0
  }
  const { bugs, maxSeeds, markdownFile } = options
  if (markdownFile !== undefined) checkMarkers(markdownFile)
  const hunts = huntsOf(options)
  const results: SearchResult[] = []
  await runHunts(hunts, maxSeeds, (result) => {
    results.push(result)
    console.error(`${results.length} of ${hunts.length}: ${describe(result, maxSeeds)}`)
  })
  const rows = rowsOf(bugs, results)
  const table = markdownTable(rows, originOf(argv))
  if (markdownFile !== undefined) writeTable(markdownFile, table)
  // A quick search for one bug must not overwrite the results of a full search.
  if (bugs.length === bugNames().length) saveResults(table)
  console.log(textTable(rows))
  console.log(summaryLine(rows))
  return rows.every(({ isFound }) => isFound) ? 0 : 1
}

function huntsOf({ bugs, firstSeed, maxSeeds, repeats }: BugsArguments): readonly BugSearch[] {
  return Array.from({ length: repeats }, (_, repeat) => firstSeed + BigInt(repeat) * BigInt(maxSeeds)).flatMap((seed) =>
    bugs.map((bug) => ({ bug, firstSeed: seed })),
  )
}

function describe({ bug, firstSeed, seeds, check, violation }: SearchResult, maxSeeds: number): string {
  if (seeds === null) return `${bug} was not found in ${maxSeeds} seeds from ${firstSeed} on`
  return `${bug} in seed ${firstSeed + BigInt(seeds - 1)}, after ${seeds}, by ${check}: ${violation}`
}

/** Describes how a table was measured: command, machine and date. */
function originOf(argv: readonly string[]): string {
  const command = `npm run bugs -- ${argv.filter((_, at) => !isMarkdownArgument(argv, at)).join(' ')}`
  const machine = `${availableParallelism()} threads of ${cpus()[0]?.model.trim() ?? 'an unknown processor'}`
  const date = new Date().toISOString().slice(0, 10)
  return `Measured with \`${command.replace(/ -- $/, '')}\`, ${machine}, Node ${process.versions.node}, ${date}.`
}

function isMarkdownArgument(argv: readonly string[], at: number): boolean {
  return argv[at]?.startsWith('--markdown') === true || argv[at - 1] === '--markdown'
}

/** Checks the file before the hunt, which takes minutes. */
function checkMarkers(file: string): void {
  if (withTable(readFileSync(file, 'utf8'), '') !== null) return
  throw new UsageError(`--markdown ${file} has no lines ${TABLE_BEGIN} and ${TABLE_END} to write between`)
}

function saveResults(table: string): void {
  mkdirSync(dirname(RESULTS_FILE), { recursive: true })
  writeFileSync(RESULTS_FILE, `${table}\n`)
  console.error(`wrote ${RESULTS_FILE}`)
}

function writeTable(file: string, table: string): void {
  const text = withTable(readFileSync(file, 'utf8'), table)
  if (text !== null) writeFileSync(file, text)
}

try {
  process.exitCode = await main(process.argv.slice(2))
} catch (error) {
  const isUsage = error instanceof UsageError
  console.error(isUsage ? `${error.message}\n${BUGS_USAGE}` : `bugs: ${textOf(error)}`)
  process.exitCode = isUsage ? 2 : 1
}
