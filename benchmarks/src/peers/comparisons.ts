// Defines the comparisons and their targets: three processes on one machine, 256 B per command. Each system is driven
// with the kind of load that it handles fastest.
import type { Target } from '../report/targets.js'

/**
 * Our systems are helios-* and atlas, the example key-value server. The bare-* baselines show the upper bound for Node.
 */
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
  /** Number of concurrent callers. Each waits for a response before making its next call. */
  readonly callers: number
  /** Number of calls that each caller pipelines. */
  readonly pipeline: number
}

export interface Comparison {
  readonly ours: SystemName
  readonly theirs: SystemName
  readonly workload: Workload
  /** Optional target for the ratio of our CPU time per operation, summed over all servers, to theirs. */
  readonly costBounds?: readonly [floor: number, goal: number]
}

const propose = (callers: number): Workload => ({ operation: 'propose', callers, pipeline: 1 })
const client = (operation: 'set' | 'get', pipeline = 1): Workload => ({ operation, callers: 64, pipeline })

/** Targets are set only against the Node baselines, because a ratio to Go or C measures Node as much as the library. */
export const COMPARISONS: readonly Comparison[] = [
  { ours: 'helios-wal', theirs: 'bare-node', workload: propose(16) },
  { ours: 'helios-wal', theirs: 'bare-node', workload: propose(64), costBounds: [2.7, 2.5] },
  { ours: 'helios-wal', theirs: 'bare-node', workload: propose(256), costBounds: [4.9, 4] },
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

/** Returns the baseline system for this kind of workload. */
export function bareFor({ operation }: Workload): SystemName {
  return operation === 'propose' ? 'bare-node' : 'bare-server'
}

/** Returns the comparisons that involve a system in `only` (all, if it is empty) and no system in `missing`. */
export function selected(only: readonly SystemName[], missing: readonly SystemName[]): readonly Comparison[] {
  return COMPARISONS.filter(({ ours, theirs }) => {
    const isWanted = only.length === 0 || only.includes(ours) || only.includes(theirs)
    return isWanted && !missing.includes(ours) && !missing.includes(theirs)
  })
}

/** Returns the systems involved, in measurement order, which keeps compared systems adjacent. */
export function systemsOf(comparisons: readonly Comparison[]): readonly SystemName[] {
  return SYSTEMS.filter((name) => comparisons.some(({ ours, theirs }) => ours === name || theirs === name))
}

/** Returns the distinct workloads that a system is measured with. */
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
