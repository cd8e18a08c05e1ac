// The command line of the write budget: checks it, lowers it, or compares two revisions.
import { existsSync, readFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { parseFlags, progress, runProgram, UsageError } from '../base/command-line.js'
import { THIS_CHECKOUT } from '../cluster/checkouts.js'
import { type Table, tableLines, writeJson } from '../report/report.js'
import {
  budgetOn,
  type Costs,
  lowered,
  MAX_PERCENT_ABOVE,
  MAX_PERCENT_BELOW,
  type Violation,
  violationsOf,
} from './budget.js'
import type { Measurement } from './loads.js'
import { measure } from './measure.js'
import { costTable, growthTable } from './tables.js'

const COMMAND = 'node benchmarks/write-cost.mjs'
const BUDGET_FILE = join(THIS_CHECKOUT, 'benchmarks', 'write-budget.json')

const USAGE = `usage: ${COMMAND} [options]

Counts the function calls and allocated bytes of a write in the built library, and compares them with a budget.
Fails if a figure is more than ${MAX_PERCENT_ABOVE} % above it, or more than ${MAX_PERCENT_BELOW} % below.

  --against REVISION   compare with a git revision instead, and list the functions that grew
  --lower              lower the budget to the measured figures; creates a missing file, and never raises a figure
  --revision REVISION  measure a git revision instead of the working tree
  --budget FILE        default: benchmarks/write-budget.json`

const OPTIONS = {
  against: { type: 'string' },
  lower: { type: 'boolean', default: false },
  revision: { type: 'string' },
  budget: { type: 'string', default: BUDGET_FILE },
} as const

const ADVICE: Readonly<Record<Violation['type'], string>> = {
  above: `A write costs more than ${MAX_PERCENT_ABOVE} % above its budget. Make it cheaper: raising a budget needs a maintainer's approval.
To list the functions that grew since a revision, such as the last one that changed the budget: ${COMMAND} --against REVISION`,
  below: `A write costs more than ${MAX_PERCENT_BELOW} % below its budget. If your change explains that, run: ${COMMAND} --lower
Otherwise the measurement is broken.`,
  invalid: `The measurement or the budget file is broken. If you have added or removed a load, run: ${COMMAND} --lower`,
}

/**
 * Resolves with the exit code.
 * @param build - builds a git revision, and returns its folder
 */
export function runWriteCost(args: readonly string[], build: (revision: string) => string): Promise<number> {
  const measureRevision = (revision: string | undefined): Measurement => {
    progress(`measuring ${revision ?? 'the working tree'} on Node.js ${process.versions.node} ...`)
    return measure(revision === undefined ? THIS_CHECKOUT : build(revision))
  }
  const run = async (): Promise<number> => {
    const { against, lower, revision, budget: file } = parseFlags({ args: [...args], options: OPTIONS }).values
    if (against !== undefined && lower) throw new UsageError('--against and --lower exclude each other')
    if (against !== undefined) {
      return printComparison(against, { before: measureRevision(against), after: measureRevision(revision) })
    }
    if (!lower && !existsSync(file)) throw new UsageError(`there is no budget at '${file}': --lower creates one`)
    const budget: Costs = existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')) : costsOf({})
    const measured = costsOf(measureRevision(revision))
    if (!lower) return check(file, { measured, budget })
    const next = lowered(measured, budget)
    writeJson(file, next)
    progress(`wrote ${file}`)
    return check(file, { measured, budget: next })
  }
  return runProgram(args, { usage: USAGE, command: `${COMMAND} --help`, run })
}

function printComparison(revision: string, { before, after }: Record<'before' | 'after', Measurement>): number {
  print(
    costTable(`Cost of a write, compared with ${revision}`, { measured: costsOf(after), baseline: costsOf(before) }),
  )
  const growth = growthTable({ before, after })
  if (growth.rows.length > 0) print(growth)
  else console.log('No function is called more often.')
  return 0
}

function check(file: string, { measured, budget }: Record<'measured' | 'budget', Costs>): number {
  print(costTable(`Cost of a write, compared with ${basename(file)}`, { measured, baseline: budget }))
  if (measured.node !== budget.node) {
    console.log(`SKIPPED: bytes are checked only on Node.js ${budget.node}, and this is ${measured.node}.`)
  }
  if (process.platform !== 'linux') console.log('SKIPPED: the disk stores and TCP are measured only on Linux.')
  const violations = violationsOf(measured, budgetOn(process.platform, budget))
  for (const { message } of violations) console.log(` FAIL ${message}`)
  for (const type of new Set(violations.map((violation) => violation.type))) console.log(`\n${ADVICE[type]}`)
  if (violations.length > 0) return 1
  console.log('All checked figures are within their budget.')
  return 0
}

function costsOf(measurement: Measurement): Costs {
  const loads = Object.entries(measurement).map(([name, { cost }]) => [name, cost])
  return { node: process.versions.node, loads: Object.fromEntries(loads) }
}

function print(table: Table): void {
  console.log(tableLines(table).join('\n'))
}
