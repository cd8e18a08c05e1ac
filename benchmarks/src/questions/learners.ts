// Measures the cost of diskless learners: the same three `helios-raft/cluster` voters get the same load while the
// number of learners varies. All processes share one machine's CPUs, so the leader's CPU time per write is more
// meaningful than throughput.
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { Child } from '../cluster/child.js'
import type { MapCalls, Written } from '../cluster/map-process.js'
import { orderForRound, Loads, medianRatio, type Progress, type Result } from '../measure/rounds.js'
import { median } from '../measure/samples.js'
import type { Table } from '../report/report.js'
import { freePorts } from '../cluster/free-ports.js'
import type { OptionsOf } from './options.js'

const PROGRAM = new URL('../cluster/map-process.js', import.meta.url)
const VOTERS = ['a', 'b', 'c']

type Process = Child<MapCalls>
type Measurement = Written & { readonly callers: number }

export async function learnersBenchmark(options: OptionsOf<'learners'>, progress: Progress): Promise<Result> {
  const { rounds, seconds, warmUpSeconds, learners: counts, proposers, commandBytes } = options
  mkdirSync(options.directory, { recursive: true })
  const directory = mkdtempSync(join(options.directory, 'learners-'))
  const start = (): Process => new Child({}, PROGRAM)
  const [leader, others] = [start(), Array.from({ length: Math.max(...counts) }, start)]
  const voters = [leader, start(), start()]
  const loads = new Loads('Processes without a vote', ['proposers', 'without a vote'])
  const all: Measurement[] = []
  try {
    const setCount = createScaler(others, await bootstrapVoters(voters, directory))
    await setCount(others.length)
    await leader.request('lead', {})
    await leader.request('load', { callers: Math.max(...proposers), seconds: warmUpSeconds, commandBytes })
    for (let round = 1; round <= rounds; round += 1) {
      progress(`round ${round} of ${rounds}`)
      for (const count of orderForRound(counts, round)) {
        await setCount(count)
        await leader.request('lead', {})
        for (const callers of proposers) {
          const written = await leader.request('load', { callers, seconds, commandBytes })
          if (written.learners !== count) throw new Error(`${written.learners} members had no vote, not ${count}`)
          loads.add([callers, count], written.load)
          all.push({ ...written, callers })
        }
      }
    }
  } finally {
    await Promise.all([...voters, ...others].map((process) => process.kill()))
    rmSync(directory, { recursive: true, force: true })
  }
  const note = `One machine, three voters with disks, writes of ${commandBytes} B into a map; medians of ${rounds} rounds.`
  return { notes: [note], tables: [loads.table(), ratiosOf(all, options)] }
}

/** Bootstraps a cluster of the voters, and resolves with their addresses. */
async function bootstrapVoters(voters: readonly Process[], directory: string): Promise<readonly string[]> {
  const ports = await freePorts(VOTERS.length)
  const members = Object.fromEntries(VOTERS.map((id, at) => [id, `127.0.0.1:${ports[at]}`]))
  await Promise.all(voters.map((voter, at) => voter.request('open', { id: VOTERS[at], members, directory })))
  return Object.values(members)
}

/**
 * Returns a function that joins or removes processes until `count` of them are members. Processes that have left use no
 * CPU time.
 */
function createScaler(processes: readonly Process[], addresses: readonly string[]): (count: number) => Promise<void> {
  let present = 0
  return async (count) => {
    await Promise.all(processes.slice(present, count).map((process) => process.request('open', { join: addresses })))
    for (const process of processes.slice(count, present)) await process.request('close', {})
    present = count
  }
}

function ratiosOf(all: readonly Measurement[], { learners: counts, proposers }: OptionsOf<'learners'>): Table {
  const rows = proposers.flatMap((callers) => {
    const of = (count: number | undefined) => all.filter((one) => one.callers === callers && one.learners === count)
    const rates = (count: number | undefined) => of(count).map(({ load }) => load.perSecond)
    const costs = (count: number | undefined) => of(count).map(({ load, cpuUs }) => cpuUs / load.operations)
    return counts.map((count) => [
      ...[callers, count, medianRatio(rates(count), rates(counts[0]))],
      ...[median(costs(count)), medianRatio(costs(count), costs(counts[0]))],
      median(of(count).map(({ lagMs }) => lagMs)),
    ])
  })
  const cost = ["leader's processor µs a write", 'ratio of that', 'ms until all have all']
  const columns = ['proposers', 'without a vote', 'ratio of writes/s', ...cost]
  return { title: `Against ${counts[0]} without a vote`, columns, rows }
}
