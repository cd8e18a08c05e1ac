// Measures what the default comparison of a plain state costs. Two idle clusters run side by side, and a constant digest
// turns the comparison off in one. Members hash at the same moment, and would compete for this machine's cores. So only
// the measured member holds the records, and its peer's map is empty.
import { setTimeout as wait } from 'node:timers/promises'
import { Child } from '../cluster/child.js'
import type { ComparisonCalls, ComparisonSetup } from '../cluster/comparison-process.js'
import { memberAddresses } from '../cluster/member.js'
import type { Progress, Result } from '../measure/rounds.js'
import { type Rows, turnTables } from '../measure/turns.js'
import type { OptionsOf } from './options.js'

const PROGRAM = new URL('../cluster/comparison-process.js', import.meta.url)
/** The interval between two comparisons with the default election timeout. */
const INTERVAL_MS = 10_000

type Members = readonly [measured: Child<ComparisonCalls>, peer: Child<ComparisonCalls>]

export async function comparisonBenchmark(
  { records, rounds }: OptionsOf<'comparison'>,
  progress: Progress,
): Promise<Result> {
  const turns = new Map<string, Rows[]>()
  const notes: string[] = []
  for (const recordCount of records) {
    const name = `${recordCount} records`
    const hashed = await forkMembers({ recordCount, isHashed: true })
    const unhashed = await forkMembers({ recordCount, isHashed: false })
    const members = [...hashed, ...unhashed]
    try {
      progress(`${name}: the first comparison`)
      await Promise.all(members.map((member) => member.request('start', null)))
      // Each measured interval then has a comparison in its middle.
      await wait(INTERVAL_MS / 2)
      const first = await measureInterval(hashed)
      const rows: Rows[] = []
      for (let round = 1; round <= rounds; round += 1) {
        progress(`${name}: round ${round} of ${rounds}`)
        const [on, off] = await Promise.all([measureInterval(hashed), measureInterval(unhashed)])
        rows.push({
          'added CPU, % of a core': on.cpuPercent - off.cpuPercent,
          'longest pause, ms': on.pauseMs,
          'longest pause without the comparison, ms': off.pauseMs,
        })
      }
      turns.set(name, rows)
      notes.push(`${name}: the first comparison paused for ${Math.round(first.pauseMs)} ms.`)
    } finally {
      await Promise.all(members.map((member) => member.kill()))
    }
  }
  return { notes, tables: turnTables('One member, per comparison', turns, []) }
}

async function forkMembers(setup: Pick<ComparisonSetup, 'recordCount' | 'isHashed'>): Promise<Members> {
  const addresses = await memberAddresses(2)
  return [
    new Child({ ...setup, id: 'a', addresses }, PROGRAM),
    new Child({ ...setup, id: 'b', addresses, recordCount: 0 }, PROGRAM),
  ]
}

function measureInterval([measured]: Members): Promise<ComparisonCalls['measure'][1]> {
  return measured.request('measure', INTERVAL_MS)
}
