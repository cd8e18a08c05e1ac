// Measures how long a state from `createStateMachine` blocks the event loop: for a snapshot, and at a first start with
// a state that was filled before. Each measurement has a new process, so that no build collects another's garbage.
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
/** The snapshots of a process after its first one, during which V8 compiles the code. */
const LATER_SNAPSHOTS = 3

export async function plainStateBenchmark(
  { checkouts, records, rounds }: OptionsOf<'plain-state'>,
  progress: Progress,
): Promise<Result> {
  const builds = buildsOf(SYSTEM, checkouts)
  const ratios = builds.slice(1).map(({ name }): Ratio => [SYSTEM, name])
  const tables: Table[] = []
  for (const recordCount of records) {
    const turns = await inTurns(builds, { rounds, progress }, async ({ checkout }) => ({
      ...(await inProcess({ checkout, recordCount }, measureSnapshots)),
      ...(await inProcess({ checkout, recordCount }, measureStart)),
    }))
    tables.push(...turnTables(`${recordCount} records`, turns, ratios))
  }
  return { notes: [`${rounds} rounds. CPU time includes the garbage collector's threads.`], tables }
}

async function inProcess(
  setup: PlainStateSetup,
  measure: (child: Child<PlainStateCalls>) => Promise<Rows>,
): Promise<Rows> {
  const child = new Child<PlainStateCalls>(setup, PROGRAM)
  try {
    return await measure(child)
  } finally {
    await child.kill()
  }
}

async function measureSnapshots(child: Child<PlainStateCalls>): Promise<Rows> {
  const first = await child.request('snapshot', null)
  const later: Timed[] = []
  while (later.length < LATER_SNAPSHOTS) later.push(await child.request('snapshot', null))
  return { ...rowsOf('first snapshot', [first]), ...rowsOf('later snapshot', later) }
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
