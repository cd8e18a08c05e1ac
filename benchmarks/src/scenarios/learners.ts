// Measures the cost of diskless learners: the same three `helios-raft/cluster` voters get the same load while the
// number of learners varies. All processes share one machine's CPUs, so the leader's CPU time per write is more
// meaningful than throughput.
import { join } from 'node:path'
import { type Build, buildsOf } from '../cluster/checkouts.js'
import { Child } from '../cluster/child.js'
import type { MapCalls, Written } from '../cluster/map-process.js'
import { memberAddresses } from '../cluster/member.js'
import { inSandbox, type Sandbox } from '../cluster/sandbox.js'
import { Loads, medianRatio, orderForRound, type Progress, type Result } from '../measure/rounds.js'
import { median } from '../measure/samples.js'
import type { Table } from '../report/report.js'
import type { OptionsOf } from './options.js'

const PROGRAM = new URL('../cluster/map-process.js', import.meta.url)

type Options = OptionsOf<'learners'>
type Process = Child<MapCalls>
type Measurement = Written & { readonly callers: number }

/** The cluster of one checkout, and its measurements. */
interface Subject {
  readonly name: string
  readonly leader: Process
  readonly setLearners: (count: number) => Promise<void>
  readonly measurements: Measurement[]
}

export function learnersBenchmark(options: Options, progress: Progress): Promise<Result> {
  const { rounds, seconds, learners: counts, proposers, commandBytes } = options
  const builds = buildsOf('helios', options.checkouts)
  const loads = new Loads('Throughput by number of learners', ['system', 'proposers', 'learners'])
  return inSandbox(options.directory, async (sandbox) => {
    const subjects: Subject[] = []
    for (const build of builds) {
      progress(`warming up ${build.name}`)
      subjects.push(await startWarm(build, sandbox, options))
    }
    for (let round = 1; round <= rounds; round += 1) {
      progress(`round ${round} of ${rounds}`)
      for (const { name, leader, setLearners, measurements } of orderForRound(subjects, round)) {
        for (const count of orderForRound(counts, round)) {
          await setLearners(count)
          await leader.request('lead', {})
          for (const callers of proposers) {
            const written = await leader.request('load', { callers, seconds, commandBytes })
            if (written.learners !== count) throw new Error(`${written.learners} members had no vote, not ${count}`)
            loads.add([name, callers, count], written.load)
            measurements.push({ ...written, callers })
          }
        }
        // Remove this cluster's learners, because even when idle they would use CPU time while the next checkout is
        // measured.
        if (subjects.length > 1) await setLearners(0)
      }
    }
    const note = `One machine, three voters with disks, writes of ${commandBytes} B into a map; medians of ${rounds} rounds.`
    return { notes: [note], tables: [loads.table(), ratiosOf(subjects, options)] }
  })
}

/** Starts a cluster and warms up all its processes. The returned cluster has no learners. */
async function startWarm({ name, checkout }: Build, sandbox: Sandbox, options: Options): Promise<Subject> {
  const { loneCalls, warmUpSeconds: seconds, learners: counts, proposers, commandBytes } = options
  const start = (): Process => sandbox.add(new Child({ checkout }, PROGRAM))
  const leader = start()
  const members = await memberAddresses(3)
  const directory = join(sandbox.directory, encodeURIComponent(name))
  await Promise.all(
    Object.keys(members).map((id, at) => (at === 0 ? leader : start()).request('open', { id, members, directory })),
  )
  await leader.request('reachSteadyState', {})
  const setLearners = createScaler(Array.from({ length: Math.max(...counts) }, start), Object.values(members))
  await setLearners(Math.max(...counts))
  await leader.request('lead', {})
  await leader.request('warmUp', { count: loneCalls, commandBytes })
  await leader.request('load', { callers: Math.max(...proposers), seconds, commandBytes })
  await setLearners(0)
  return { name, leader, setLearners, measurements: [] }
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

function ratiosOf(subjects: readonly Subject[], { learners: counts, proposers }: Options): Table {
  const rowsOf = ({ name, measurements }: Subject, callers: number) => {
    const of = (count: number | undefined) =>
      measurements.filter((one) => one.callers === callers && one.learners === count)
    const rates = (count: number | undefined) => of(count).map(({ load }) => load.perSecond)
    const costs = (count: number | undefined) => of(count).map(({ load, cpuUs }) => cpuUs / load.operations)
    return counts.map((count) => [
      name,
      callers,
      count,
      medianRatio(rates(count), rates(counts[0])),
      median(costs(count)),
      medianRatio(costs(count), costs(counts[0])),
      median(of(count).map(({ lagMs }) => lagMs)),
    ])
  }
  const rows = subjects.flatMap((subject) => proposers.flatMap((callers) => rowsOf(subject, callers)))
  const cost = ["leader's CPU µs per write", 'ratio of CPU time', 'ms until all members catch up']
  const columns = ['system', 'proposers', 'learners', 'ratio of writes/s', ...cost]
  return { title: `Relative to ${counts[0]} learners`, columns, rows }
}
