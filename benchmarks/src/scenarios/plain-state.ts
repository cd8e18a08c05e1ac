// Measures what a filled state from `createStateMachine` costs: a snapshot, a restore, a first start, and a run of
// `testStateMachine`. Each measurement has a new process, so that no build collects another's garbage.
//
// The rows:
// - `records`: a `Map` of records, each with a string, a number and an array of two strings.
// - `numbers`: an array of two million numbers.
// - `bytes`: a `Map` of 200,000 `Buffer`s of 100 B.
// - `harness`: `testStateMachine` with its defaults and a fixed seed, on 1,000 records of two fields.
//
// During the first snapshot or restore of a process, V8 still compiles the code. A later one is the median of the next
// three. The first start is that of a single voter whose state was filled before, which keeps that state for a reset.
import { buildsOf } from '../cluster/checkouts.js'
import { Child } from '../cluster/child.js'
import type { PlainStateCalls, PlainStateSetup, Timed } from '../cluster/plain-state-process.js'
import type { Progress, Result } from '../measure/rounds.js'
import { median } from '../measure/samples.js'
import { inTurns, type Ratio, type Rows, turnTables } from '../measure/turns.js'
import type { Table } from '../report/report.js'
import type { OptionsOf } from './options.js'

const PROGRAM = new URL('../cluster/plain-state-process.js', import.meta.url)
const SYSTEM = 'helios'
/** The snapshots or restores of a process after its first one, during which V8 compiles the code. */
const LATER_CALLS = 3

type Options = OptionsOf<'plain-state'>
type Step = (child: Child<PlainStateCalls>) => Promise<Rows>

interface Variant extends Omit<PlainStateSetup, 'checkout'> {
  readonly name: Options['stateRows'][number]
  readonly unit: string
  readonly steps: readonly Step[]
}

const FIXED_VARIANTS: readonly Variant[] = [
  { name: 'numbers', content: 'numbers', count: 2_000_000, unit: 'numbers in an array', steps: [measureSnapshots] },
  { name: 'bytes', content: 'bytes', count: 200_000, unit: 'byte arrays of 100 B', steps: [measureSnapshots] },
  { name: 'harness', content: 'records', count: 1_000, unit: 'initial records', steps: [measureTest] },
]

export async function plainStateBenchmark(
  { checkouts, records, rounds, stateRows }: Options,
  progress: Progress,
): Promise<Result> {
  const builds = buildsOf(SYSTEM, checkouts)
  const ratios = builds.slice(1).map(({ name }): Ratio => [SYSTEM, name])
  const variants = [...records.map(recordsVariant), ...FIXED_VARIANTS].filter(({ name }) => stateRows.includes(name))
  const tables: Table[] = []
  for (const { content, count, unit, steps } of variants) {
    const turns = await inTurns(builds, { rounds, progress }, async ({ checkout }) => {
      const rows: Rows = {}
      for (const step of steps) Object.assign(rows, await inProcess({ checkout, content, count }, step))
      return rows
    })
    tables.push(...turnTables(`${count} ${unit}`, turns, ratios))
  }
  return { notes: [`${rounds} rounds. CPU time includes the garbage collector's threads.`], tables }
}

function recordsVariant(count: number): Variant {
  return { name: 'records', content: 'records', count, unit: 'records', steps: [measureSnapshots, measureStart] }
}

async function inProcess(setup: PlainStateSetup, measure: Step): Promise<Rows> {
  const child = new Child<PlainStateCalls>(setup, PROGRAM)
  try {
    return await measure(child)
  } finally {
    await child.kill()
  }
}

async function measureSnapshots(child: Child<PlainStateCalls>): Promise<Rows> {
  const rows: Rows = {}
  for (const call of ['snapshot', 'restore'] as const) {
    const first = await child.request(call, null)
    const later: Timed[] = []
    while (later.length < LATER_CALLS) later.push(await child.request(call, null))
    Object.assign(rows, rowsOf(`first ${call}`, [first]), rowsOf(`later ${call}`, later))
  }
  return rows
}

async function measureTest(child: Child<PlainStateCalls>): Promise<Rows> {
  return rowsOf('testStateMachine', [await child.request('test', null)])
}

async function measureStart(child: Child<PlainStateCalls>): Promise<Rows> {
  return rowsOf('first start', [await child.request('start', null)])
}

function rowsOf(step: string, times: readonly Timed[]): Rows {
  return {
    [`${step}, ms`]: median(times.map(({ ms }) => ms)),
    [`${step}, CPU ms`]: median(times.map(({ cpuMs }) => cpuMs)),
  }
}
