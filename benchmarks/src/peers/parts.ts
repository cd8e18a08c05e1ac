// Breaks down a server's CPU time per operation by component, on the leader and on a follower. The kernel provides each
// thread's total, and a profile provides the shares.
import { mkdirSync } from 'node:fs'
import { resolve } from 'node:path'
import { readUsage, readMainThreadUsage, usagePerOperation } from '../measure/processes.js'
import { categoryShares, readProfile } from '../measure/profile.js'
import type { Table } from '../report/report.js'
import { type BuildName, type Workload, workloadName } from './comparisons.js'
import type { Member, System } from './system.js'

const SECONDS = 3
/** Components that cost less than this on every node are merged into one row, in µs. */
const MIN_US = 0.5
const REST = 'the rest'
const OTHER_THREADS = 'other threads: disk, garbage collection, compiler'

/** Resolves with the breakdown, or null if the system can't be profiled or the kernel doesn't report CPU time. */
export async function partsOf(
  system: System,
  { name, workload, directory }: { readonly name: BuildName; readonly workload: Workload; readonly directory: string },
): Promise<Table | null> {
  const members = await system.leaderAndFollower?.()
  if (members === undefined) return null
  const times = await timesOf(system, members, workload)
  if (times.flat().includes(Number.NaN)) return null
  const folder = resolve(directory, 'profiles')
  const fileOf = (at: number) => resolve(folder, `${name}-${at === 0 ? 'leader' : 'follower'}-parts.cpuprofile`)
  mkdirSync(folder, { recursive: true })
  await Promise.all(members.map((member) => member.profile(null)))
  await system.measure(workload, SECONDS)
  await Promise.all(members.map((member, at) => member.profile(fileOf(at))))
  const [leader, follower] = times.map(([allUs, mainUs], at) => {
    const parts = categoryShares(readProfile(fileOf(at))).map(
      ([category, share]) => [category, share * mainUs] as const,
    )
    return new Map([...parts, [OTHER_THREADS, allUs - mainUs]])
  }) as [Map<string, number>, Map<string, number>]
  return partsTable(
    `CPU time of ${name} by component under ${workloadName(workload)}, µs per operation`,
    leader,
    follower,
  )
}

/**
 * Measures the CPU time per operation of each process and its main thread, in µs. Runs without the profiler, which adds
 * overhead.
 */
async function timesOf(system: System, members: readonly Member[], workload: Workload) {
  const read = () => members.map(({ pid = 0 }) => [readUsage([pid]), readMainThreadUsage(pid)] as const)
  const before = read()
  const { operations } = await system.measure(workload, SECONDS)
  return read().map((after, at) => {
    const cpuUs = (which: 0 | 1) =>
      usagePerOperation(operations, (before[at] ?? after)[which], after[which]).cpuUs ?? Number.NaN
    return [cpuUs(0), cpuUs(1)] as const
  })
}

export function partsTable(
  title: string,
  leader: ReadonlyMap<string, number>,
  follower: ReadonlyMap<string, number>,
): Table {
  const parts = [...new Set([...leader.keys(), ...follower.keys()])]
  const rowOf = (name: string, of: readonly string[]) => {
    const sum = (times: ReadonlyMap<string, number>) => of.reduce((total, part) => total + (times.get(part) ?? 0), 0)
    return [name, sum(leader), sum(follower), sum(leader) + 2 * sum(follower)] as const
  }
  const small = parts.filter((part) => Math.max(leader.get(part) ?? 0, follower.get(part) ?? 0) < MIN_US)
  const rows = parts.filter((part) => !small.includes(part)).map((part) => rowOf(part, [part]))
  return {
    title,
    columns: ['component', 'leader', 'each follower', 'three nodes'],
    rows: [...rows.toSorted((one, other) => other[3] - one[3]), rowOf(REST, small), rowOf('all', parts)],
    shownIn: 'run',
  }
}
