// Measures what a service sees of a large state with `concurrentSnapshots`: three processes take writes on a schedule
// while each takes snapshots and a fourth joins. Separately, a running follower of `openCluster` installs a snapshot.
//
// The records are those of plain-pauses.ts. The log keeps only 10,000 entries after a snapshot, so that a member needs
// a snapshot to catch up.
//
// - `idle`: a latency counts from when the write was due. The members take a snapshot in turn, and another after 30 s,
//   besides those of the policy.
// - `busy`: the same, while the leader's process spins for 6 of every 10 ms.
// - `install`: a follower is frozen until the leader's log has left it behind.
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as wait } from 'node:timers/promises'
import { freePorts } from '../../../test/support/free-addresses.js'
import { Child } from '../cluster/child.js'
import type { Observed, ServiceCalls, ServiceSetup } from '../cluster/service-process.js'
import type { Progress, Result } from '../measure/rounds.js'
import { inTurns, type Rows, turnTables } from '../measure/turns.js'
import type { OptionsOf } from './options.js'

type Member = Child<ServiceCalls>
type Options = OptionsOf<'plain-service'>

const PROGRAM = new URL('../cluster/service-process.js', import.meta.url)
const INITIAL_IDS = ['a', 'b', 'c']
const NEW_ID = 'd'
/** The share of a core that the application takes in the leader's process, in the row `busy`. */
const BUSY_PERCENT = 60
const NO_LOAD = { writesPerSecond: 0, busyPercent: 0 }

export async function plainServiceBenchmark(options: Options, progress: Progress): Promise<Result> {
  const { rounds, serviceRows, keys, writesPerSecond } = options
  const systems = serviceRows.map((name) => ({ name }))
  const turns = await inTurns(systems, { rounds, progress }, ({ name }) =>
    name === 'install'
      ? withMembers(options, 'openCluster', measureInstall)
      : withMembers(options, 'node', (members) => measureLoad(members, options, name === 'busy' ? BUSY_PERCENT : 0)),
  )
  return {
    notes: [
      `${rounds} rounds, ${writesPerSecond} writes/s over three members. In "busy", the leader's application takes ${BUSY_PERCENT} % of a core. CPU time is the main thread's.`,
    ],
    tables: turnTables(`${keys} records`, turns, []),
  }
}

/** Runs `measure` on a filled cluster whose first member leads. The last process hasn't started its node. */
async function withMembers(
  { directory, keys: recordCount }: Options,
  layer: ServiceSetup['layer'],
  measure: (members: readonly Member[]) => Promise<Rows>,
): Promise<Rows> {
  const ids = [...INITIAL_IDS, NEW_ID]
  const ports = await freePorts(ids.length)
  const addresses = Object.fromEntries(ids.map((id, at) => [id, `127.0.0.1:${ports[at]}`]))
  mkdirSync(directory, { recursive: true })
  const folder = mkdtempSync(join(directory, 'plain-service-'))
  const members = ids.map((id): Member => {
    const setup: ServiceSetup = {
      id,
      addresses,
      initialIds: INITIAL_IDS,
      layer,
      recordCount,
      directory: join(folder, id),
    }
    return new Child(setup, PROGRAM)
  })
  try {
    const initial = members.slice(0, -1)
    const leader = members[0] as Member
    await Promise.all(initial.map((member) => member.request('start', null)))
    await leader.request('lead', null)
    await leader.request('fill', null)
    await Promise.all(initial.map((member) => member.request('catchUp', null)))
    await leader.request('lead', null)
    return await measure(members)
  } finally {
    await Promise.all(members.map((member) => member.kill()))
    rmSync(folder, { recursive: true, force: true })
  }
}

async function measureLoad(members: readonly Member[], options: Options, busyPercent: number): Promise<Rows> {
  const initial = members.slice(0, -1)
  const leader = members[0] as Member
  const joining = members.at(-1) as Member
  const writesPerSecond = options.writesPerSecond / initial.length
  for (const member of initial) {
    await member.request('watch', { writesPerSecond, busyPercent: member === leader ? busyPercent : 0 })
  }
  const takeSnapshots = async (): Promise<void> => {
    for (const member of initial) await member.request('snapshot', null)
  }
  await Promise.all([takeSnapshots(), wait(options.seconds * 1_000)])
  await takeSnapshots()
  await joining.request('start', null)
  await joining.request('watch', NO_LOAD)
  await leader.request('addMember', NEW_ID)
  await joining.request('catchUp', null)
  const observed = await Promise.all(members.map((member) => member.request('observe', null)))
  const latenciesMs = Float64Array.from(observed.flatMap((each) => each.latenciesMs)).sort()
  return {
    ...rowsOf(observed),
    // The new member's term rises when it joins.
    elections: Math.max(...observed.slice(0, -1).map(({ newTerms }) => newTerms)),
    writes: latenciesMs.length,
    'failed writes': observed.reduce((sum, { failedWrites }) => sum + failedWrites, 0),
    'p99 of writes, ms': latenciesMs[Math.floor(latenciesMs.length * 0.99)] ?? Number.NaN,
    'worst write, ms': latenciesMs.at(-1) ?? Number.NaN,
  }
}

/** Freezes a follower, which holds the whole state, until the leader's log has left it behind. */
async function measureInstall(members: readonly Member[]): Promise<Rows> {
  const leader = members[0] as Member
  const follower = members[1] as Member
  follower.pause()
  await leader.request('outrun', null)
  await leader.request('snapshot', null)
  follower.resume()
  await follower.request('watch', NO_LOAD)
  await follower.request('catchUp', null)
  const observed = await follower.request('observe', null)
  return { ...rowsOf([observed]), elections: observed.newTerms }
}

function rowsOf(observed: readonly Observed[]): Rows {
  const valuesOf = (key: Exclude<keyof Observed, 'latenciesMs'>): number[] => observed.map((each) => Number(each[key]))
  const sumOf = (values: readonly number[]): number => values.reduce((sum, value) => sum + value, 0)
  const installedCount = sumOf(valuesOf('installedSnapshots'))
  if (installedCount === 0) throw new Error('the member caught up from the log: use more --seconds or a higher --rate')
  return {
    'duration, s': Math.max(...valuesOf('ms')) / 1_000,
    'snapshots taken': sumOf(valuesOf('takenSnapshots')),
    'snapshots installed': installedCount,
    'members with a long step in a snapshot': sumOf(valuesOf('hasLongStep')),
    'longest block, ms': Math.max(...valuesOf('blockMs')),
    'longest block, CPU ms': Math.max(...valuesOf('blockCpuMs')),
    'peak RSS, MiB': Math.max(...valuesOf('peakRssMebibytes')),
  }
}
