// Which systems are compared, and what is expected: three processes on one machine, 256 B a command. Each system gets
// the kind of load that it is fastest with.
import type { Target } from '../report/targets.js'

/** Ours are helios-* and atlas, the key-value server among the examples. The bare ones show what Node can do at most. */
export const SYSTEMS = [
  'helios-memory',
  'hashicorp-memory',
  'helios-level',
  'hashicorp-boltdb',
  'bare-node',
  'helios-wal',
  'hashicorp-wal',
  'etcd',
  'atlas',
  'bare-server',
  'redis',
] as const
export type SystemName = (typeof SYSTEMS)[number]

/** `propose` is a call in the leader's process; the others come from clients over TCP. */
export interface Workload {
  readonly operation: 'propose' | 'set' | 'get'
  /** Each makes its next call when its last one was answered. */
  readonly callers: number
  /** Calls that each caller sends at once. */
  readonly pipeline: number
}

export interface Comparison {
  readonly ours: SystemName
  readonly theirs: SystemName
  readonly workload: Workload
  /** The target, if there is one: our processor time for an operation, on all servers, divided by theirs. */
  readonly costBounds?: readonly [floor: number, goal: number]
}

const propose = (callers: number): Workload => ({ operation: 'propose', callers, pipeline: 1 })
const client = (operation: 'set' | 'get', pipeline = 1): Workload => ({ operation, callers: 64, pipeline })

/** Only the bare programs set targets: a ratio to Go or C says as much about Node as about the library. */
export const COMPARISONS: readonly Comparison[] = [
  { ours: 'helios-wal', theirs: 'bare-node', workload: propose(16) },
  { ours: 'helios-wal', theirs: 'bare-node', workload: propose(64), costBounds: [1.2, 1.2] },
  { ours: 'helios-wal', theirs: 'bare-node', workload: propose(256), costBounds: [1.2, 1.2] },
  { ours: 'helios-level', theirs: 'bare-node', workload: propose(64) },
  { ours: 'helios-memory', theirs: 'bare-node', workload: propose(64) },
  { ours: 'helios-memory', theirs: 'bare-node', workload: propose(256) },
  { ours: 'atlas', theirs: 'bare-server', workload: client('get'), costBounds: [1.3, 1.3] },
  { ours: 'atlas', theirs: 'bare-server', workload: client('set') },
  { ours: 'atlas', theirs: 'bare-server', workload: client('set', 16) },
  { ours: 'helios-wal', theirs: 'hashicorp-boltdb', workload: propose(16) },
  { ours: 'helios-wal', theirs: 'hashicorp-boltdb', workload: propose(64) },
  { ours: 'helios-wal', theirs: 'hashicorp-boltdb', workload: propose(256) },
  { ours: 'helios-wal', theirs: 'hashicorp-wal', workload: propose(16) },
  { ours: 'helios-wal', theirs: 'hashicorp-wal', workload: propose(64) },
  { ours: 'helios-wal', theirs: 'hashicorp-wal', workload: propose(256) },
  { ours: 'helios-level', theirs: 'hashicorp-boltdb', workload: propose(64) },
  { ours: 'helios-memory', theirs: 'hashicorp-memory', workload: propose(64) },
  { ours: 'helios-memory', theirs: 'hashicorp-memory', workload: propose(256) },
  { ours: 'atlas', theirs: 'etcd', workload: client('get') },
  { ours: 'atlas', theirs: 'etcd', workload: client('set') },
  { ours: 'atlas', theirs: 'redis', workload: client('set') },
  { ours: 'atlas', theirs: 'redis', workload: client('set', 16) },
]

/** The bare program that takes this kind of load. */
export function bareFor({ operation }: Workload): SystemName {
  return operation === 'propose' ? 'bare-node' : 'bare-server'
}

/** The comparisons that one of the `only` systems is part of, and that no missing system is part of. */
export function selected(only: readonly SystemName[], missing: readonly SystemName[]): readonly Comparison[] {
  return COMPARISONS.filter(({ ours, theirs }) => {
    const isWanted = only.length === 0 || only.includes(ours) || only.includes(theirs)
    return isWanted && !missing.includes(ours) && !missing.includes(theirs)
  })
}

/** In the order of measurement, which keeps compared systems together. */
export function systemsOf(comparisons: readonly Comparison[]): readonly SystemName[] {
  return SYSTEMS.filter((name) => comparisons.some(({ ours, theirs }) => ours === name || theirs === name))
}

/** The loads that a system is measured with, each once. */
export function workloadsOf(system: SystemName, comparisons: readonly Comparison[]): readonly Workload[] {
  const of = comparisons.filter(({ ours, theirs }) => ours === system || theirs === system)
  return [...new Map(of.map(({ workload }) => [workloadName(workload), workload])).values()]
}

export function workloadName({ operation, callers, pipeline }: Workload): string {
  return `${operation}-at-${callers}${pipeline === 1 ? '' : `x${pipeline}`}`
}

export function comparisonName({ ours, theirs, workload }: Comparison): string {
  return `${ours}-in-${theirs}-${workloadName(workload)}`
}

export function targetOf(comparison: Comparison): Target | null {
  if (comparison.costBounds === undefined) return null
  const [floor, goal] = comparison.costBounds
  return { name: `processor-time-${comparisonName(comparison)}`, floor, goal, better: 'lower' }
}
