// Defines the comparisons and their targets: three processes on one machine. Each system is driven with the kind of load
// that it handles fastest.
import { buildsOf } from '../cluster/checkouts.js'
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
  'helios-level-msgpack',
  'helios-wal-msgpack',
  'helios-wal-heap',
  'helios-wal-old-space',
  'helios-wal',
  'dragonboat',
  'hashicorp-wal',
  'helios-level-slow-sync',
  'helios-wal-slow-sync',
  'hashicorp-wal-slow-sync',
  'dragonboat-slow-sync',
  'etcd',
  'atlas',
  'bare-server',
  'redis',
] as const
export type SystemName = (typeof SYSTEMS)[number]
/** A system, followed by `@FOLDER` if it runs the library of another checkout. */
export type BuildName = SystemName | `${SystemName}@${string}`

/** `propose` is a call in the leader's process; the others come from clients over TCP. */
export interface Workload {
  readonly operation: 'propose' | 'set' | 'get'
  /** Number of concurrent callers. Each waits for a response before making its next call. */
  readonly callers: number
  /** Number of calls that each caller pipelines. */
  readonly pipeline: number
  /** Size of a proposed command; a multiple of 1,024. @defaultValue 256 B */
  readonly commandBytes?: number
}

export interface Comparison {
  readonly ours: BuildName
  readonly theirs: BuildName
  readonly workload: Workload
  /** Optional target for the ratio of our throughput to theirs. */
  readonly bounds?: readonly [floor: number, goal: number]
}

/** The part of the comparisons that a run measures. An empty list excludes nothing. */
export interface Selection {
  /** A comparison must involve one of these systems. */
  readonly only: readonly SystemName[]
  /** A comparison must involve no other systems than these. */
  readonly systems: readonly SystemName[]
  /** Names of workloads. */
  readonly rows: readonly string[]
  /** Folders of other built checkouts, in which the helios-* systems are measured too. */
  readonly checkouts: readonly string[]
}

const KIB = 1_024

const propose = (callers: number): Workload => ({ operation: 'propose', callers, pipeline: 1 })
const large = (callers: number, kib: number): Workload => ({ ...propose(callers), commandBytes: kib * KIB })
const client = (operation: 'set' | 'get', pipeline = 1): Workload => ({ operation, callers: 64, pipeline })

/**
 * A system gets its workloads in this order. Large commands come last, because they leave compactions behind.
 */
export const COMPARISONS: readonly Comparison[] = [
  { ours: 'helios-wal', theirs: 'dragonboat', workload: propose(1) },
  { ours: 'helios-wal', theirs: 'dragonboat', workload: propose(16) },
  { ours: 'helios-wal', theirs: 'dragonboat', workload: propose(64), bounds: [1, 2] },
  { ours: 'helios-wal', theirs: 'dragonboat', workload: propose(256) },
  { ours: 'helios-wal', theirs: 'dragonboat', workload: propose(1_024) },
  { ours: 'helios-wal', theirs: 'dragonboat', workload: propose(4_096) },
  { ours: 'helios-wal', theirs: 'dragonboat', workload: large(64, 16) },
  { ours: 'helios-wal', theirs: 'dragonboat', workload: large(1_024, 16) },
  { ours: 'helios-wal', theirs: 'dragonboat', workload: large(16, 256) },
  ...[propose(1), propose(64), propose(1_024), large(64, 16)].flatMap((workload): Comparison[] => [
    { ours: 'helios-wal-msgpack', theirs: 'dragonboat', workload },
    { ours: 'helios-wal-msgpack', theirs: 'helios-wal', workload },
  ]),
  ...[propose(1), propose(64)].flatMap((workload): Comparison[] => [
    { ours: 'helios-wal-msgpack', theirs: 'hashicorp-wal', workload },
    { ours: 'helios-level-msgpack', theirs: 'dragonboat', workload },
    { ours: 'helios-level-msgpack', theirs: 'hashicorp-wal', workload },
  ]),
  { ours: 'helios-wal-msgpack', theirs: 'hashicorp-wal', workload: propose(1_024) },
  ...[propose(1_024), large(64, 16)].flatMap((workload): Comparison[] => [
    { ours: 'helios-wal-heap', theirs: 'dragonboat', workload },
    { ours: 'helios-wal-heap', theirs: 'helios-wal-msgpack', workload },
  ]),
  { ours: 'helios-wal-old-space', theirs: 'dragonboat', workload: large(64, 16) },
  { ours: 'helios-wal-old-space', theirs: 'helios-wal-msgpack', workload: large(64, 16) },
  { ours: 'helios-wal', theirs: 'bare-node', workload: propose(16) },
  { ours: 'helios-wal', theirs: 'bare-node', workload: propose(64) },
  { ours: 'helios-wal', theirs: 'bare-node', workload: propose(256) },
  { ours: 'helios-level', theirs: 'bare-node', workload: propose(64) },
  { ours: 'helios-memory', theirs: 'bare-node', workload: propose(64) },
  { ours: 'helios-memory', theirs: 'bare-node', workload: propose(256) },
  { ours: 'atlas', theirs: 'bare-server', workload: client('get') },
  { ours: 'atlas', theirs: 'bare-server', workload: client('set') },
  { ours: 'atlas', theirs: 'bare-server', workload: client('set', 16) },
  { ours: 'helios-wal', theirs: 'hashicorp-boltdb', workload: propose(16) },
  { ours: 'helios-wal', theirs: 'hashicorp-boltdb', workload: propose(64) },
  { ours: 'helios-wal', theirs: 'hashicorp-boltdb', workload: propose(256) },
  { ours: 'helios-wal', theirs: 'hashicorp-wal', workload: propose(1), bounds: [0.74, 1.1] },
  { ours: 'helios-wal', theirs: 'hashicorp-wal', workload: propose(16) },
  { ours: 'helios-wal', theirs: 'hashicorp-wal', workload: propose(64) },
  { ours: 'helios-wal', theirs: 'hashicorp-wal', workload: propose(256) },
  { ours: 'helios-wal', theirs: 'hashicorp-wal', workload: propose(1_024) },
  { ours: 'helios-wal', theirs: 'hashicorp-wal', workload: propose(4_096) },
  { ours: 'helios-wal-slow-sync', theirs: 'hashicorp-wal-slow-sync', workload: propose(1), bounds: [1.1, 1.6] },
  { ours: 'helios-wal-slow-sync', theirs: 'dragonboat-slow-sync', workload: propose(1) },
  { ours: 'helios-level-slow-sync', theirs: 'hashicorp-wal-slow-sync', workload: propose(1) },
  { ours: 'helios-level-slow-sync', theirs: 'dragonboat-slow-sync', workload: propose(1) },
  { ours: 'helios-level', theirs: 'dragonboat', workload: propose(64) },
  { ours: 'helios-level', theirs: 'hashicorp-wal', workload: propose(64) },
  { ours: 'helios-level', theirs: 'hashicorp-boltdb', workload: propose(64) },
  { ours: 'helios-memory', theirs: 'hashicorp-memory', workload: propose(64) },
  { ours: 'helios-memory', theirs: 'hashicorp-memory', workload: propose(256) },
  { ours: 'atlas', theirs: 'etcd', workload: client('get') },
  { ours: 'atlas', theirs: 'etcd', workload: client('set') },
  { ours: 'atlas', theirs: 'redis', workload: client('set') },
  { ours: 'atlas', theirs: 'redis', workload: client('set', 16) },
]

/** The names of all workloads. */
export const ROWS: readonly string[] = [...new Set(COMPARISONS.map(({ workload }) => workloadName(workload)))]

/** Returns the baseline system for this kind of workload. */
export function bareFor({ operation }: Workload): SystemName {
  return operation === 'propose' ? 'bare-node' : 'bare-server'
}

/**
 * Returns the selected comparisons that involve no system in `missing`.
 * @throws UsageError if one of the other checkouts isn't built
 */
export function selected(
  { only, systems, rows, checkouts }: Selection,
  missing: readonly BuildName[],
): readonly Comparison[] {
  const admits = (list: readonly string[], name: string) => list.length === 0 || list.includes(name)
  const isAvailable = (name: BuildName) =>
    admits(systems, systemOf(name)) && !missing.includes(name) && !missing.includes(systemOf(name))
  const all = COMPARISONS.filter(({ ours, theirs }) => admits(only, ours) || admits(only, theirs))
    .filter(({ workload }) => admits(rows, workloadName(workload)))
    .flatMap((comparison) => [comparison, ...ofOtherCheckouts(comparison, checkouts)])
    .filter(({ ours, theirs }) => isAvailable(ours) && isAvailable(theirs))
  return [...new Map(all.map((comparison) => [comparisonName(comparison), comparison])).values()]
}

/** Compares our system in each other checkout with the same peer, and with itself in this checkout. */
function ofOtherCheckouts({ ours, theirs, workload }: Comparison, checkouts: readonly string[]): readonly Comparison[] {
  const [, ...others] = buildsIn(systemOf(ours), checkouts)
  return others.flatMap(({ name }, at) => [
    { ours: name, theirs: buildsIn(systemOf(theirs), checkouts)[at + 1]?.name ?? theirs, workload },
    { ours, theirs: name, workload },
  ])
}

/** Returns the system's build in this checkout and, if it is one of helios-*, in the others. */
export function buildsIn(system: SystemName, checkouts: readonly string[]) {
  const builds = buildsOf(system, system.startsWith('helios-') ? checkouts : [])
  return builds.map(({ name, checkout }) => ({ name: name as BuildName, checkout }))
}

export function systemOf(name: BuildName): SystemName {
  return name.split('@')[0] as SystemName
}

/** Returns the systems involved, in measurement order, which keeps compared systems adjacent. */
export function systemsOf(comparisons: readonly Comparison[]): readonly BuildName[] {
  const names = [...new Set(comparisons.flatMap(({ ours, theirs }) => [ours, theirs]))]
  return SYSTEMS.flatMap((system) => names.filter((name) => systemOf(name) === system))
}

/** Returns the distinct workloads that a system is measured with. */
export function workloadsOf(system: BuildName, comparisons: readonly Comparison[]): readonly Workload[] {
  const of = comparisons.filter(({ ours, theirs }) => ours === system || theirs === system)
  return [...new Map(of.map(({ workload }) => [workloadName(workload), workload])).values()]
}

export function workloadName({ operation, callers, pipeline, commandBytes }: Workload): string {
  const size = commandBytes === undefined ? '' : `-${commandBytes / KIB}KiB`
  return `${operation}-at-${callers}${pipeline === 1 ? '' : `x${pipeline}`}${size}`
}

export function comparisonName({ ours, theirs, workload }: Comparison): string {
  return `${ours}-in-${theirs}-${workloadName(workload)}`
}

export function targetOf(comparison: Comparison): Target | null {
  if (comparison.bounds === undefined) return null
  const [floor, goal] = comparison.bounds
  return { name: `throughput-${comparisonName(comparison)}`, floor, goal, better: 'higher' }
}
