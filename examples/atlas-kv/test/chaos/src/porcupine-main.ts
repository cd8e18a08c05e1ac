// `npm run linearizability:compare`: cross-checks our linearizability checker against Porcupine on the same histories.
// Prints a table and a key=value line on stdout. Exits with 0 if both always agree and match every expected verdict,
// 1 otherwise, and 2 on a usage error.
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { textOf } from '../../../../../dist/base/errors.js'
import { parseCount, parseOptions, parseSeed, UsageError } from '../../../../../test/tools/dist/base/command-line.js'
import { writeHistory } from '../../../../../test/tools/dist/sim/history-file.js'
import { buildPorcupine, ourDecision } from './cross-check/both-checkers.js'
import { type Case, generatedCases, recordedCases } from './cross-check/cases.js'
import { Comparison } from './cross-check/comparison.js'

const USAGE = `usage: npm run linearizability:compare -- [--count N] [--seed S] [--histories DIR]
  --count N        how many histories (default 1000, or all with --histories)
  --seed S         the first seed of the simulator, and of the changes (default 1)
  --histories DIR  judge what npm run sim or npm run chaos wrote there with this flag`

const MAX_COUNT = 1_000_000
const WORK = fileURLToPath(new URL('../../../../../data/porcupine', import.meta.url))

async function main(argv: readonly string[]): Promise<number> {
  const text = { type: 'string' } as const
  const given = parseOptions(argv, { count: text, seed: text, histories: text, help: { type: 'boolean' } })
  if (given.help === true) {
    console.log(USAGE)
    return 0
  }
  const { histories } = given
  const seed = parseSeed(given.seed ?? '1')
  const usual = histories === undefined ? 1_000 : MAX_COUNT
  const count = parseCount('--count', given.count ?? String(usual), { most: MAX_COUNT })
  const comparison = await compare(
    histories === undefined ? generatedCases(seed) : recordedCases(histories, seed),
    count,
  )
  console.log(comparison.report)
  return comparison.hasPassed ? 0 : 1
}

/** Runs both checkers on up to `count` cases, one checker at a time so that neither skews the other's timing. */
async function compare(cases: AsyncIterable<Case>, count: number): Promise<Comparison> {
  mkdirSync(WORK, { recursive: true })
  const porcupineDecision = buildPorcupine(WORK)
  const directory = mkdtempSync(join(WORK, 'run-'))
  const comparison = new Comparison()
  for await (const each of cases) {
    const file = join(directory, `${comparison.historyCount + 1}.ndjson`)
    writeHistory(file, each.history)
    const porcupine = porcupineDecision(file)
    const ours = ourDecision(each.history)
    const verdicts = `${each.origin} (${each.kind}): ours ${ours.verdict}, Porcupine ${porcupine.verdict}`
    if (comparison.add(each, { ours, porcupine })) {
      rmSync(file)
      if (each.kind === 'recorded' && ours.verdict === 'illegal') console.error(verdicts)
    } else console.error(`${verdicts}, expected ${each.expected ?? 'the same'}; the history is in ${file}`)
    if (comparison.historyCount % 100 === 0) console.error(`${comparison.historyCount} histories`)
    if (comparison.historyCount === count) break
  }
  if (comparison.hasPassed) rmSync(directory, { recursive: true })
  return comparison
}

try {
  process.exitCode = await main(process.argv.slice(2))
} catch (error) {
  const isUsage = error instanceof UsageError
  console.error(isUsage ? `${error.message}\n${USAGE}` : `linearizability:compare: ${textOf(error)}`)
  process.exitCode = isUsage ? 2 : 1
}
