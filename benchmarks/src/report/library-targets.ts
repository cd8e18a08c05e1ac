// The library's performance targets, for three processes on one two-core machine, 256 B commands and durable writes.
// Benchmarks report their figures under these names.
import type { Target } from './targets.js'

const lower = (floor: number, goal: number) => ({ floor, goal, better: 'lower' as const })
const higher = (floor: number, goal: number) => ({ floor, goal, better: 'higher' as const })

/** The targets against other systems are in `peers/comparisons.ts`. */
const BOUNDS = {
  'proposals/s-at-64': higher(10_000, 10_000),
  'commit-p50-ms-at-64': lower(10, 10),
  'commit-p99-ms-at-64': lower(10, 10),
  'one-write-beside-8-hashes-in-that-without': lower(15, 5),
  'longest-turn-with-15-MiB-commands-ms': lower(80, 30),
  'restart-with-1M-entries-wal-s': lower(1, 0.5),
  'snapshot-of-1M-keys-longest-stall-ms': lower(20, 10),
  'snapshot-of-1M-keys-createStateMachine-longest-stall-ms': lower(200, 50),
  'failover-after-SIGKILL-worst-ms': lower(2_000, 1_000),
} satisfies Readonly<Record<string, Omit<Target, 'name'>>>

export type TargetName = keyof typeof BOUNDS

/** A benchmark's main results, by name. Only those that are named like a target get a verdict. */
export type Figures = Readonly<Record<string, number>>

/** Explanations for missed goals, by target name, where the run found one. */
export type Reasons = { readonly [N in TargetName]?: string }

export function isTargetName(name: string): name is TargetName {
  return Object.hasOwn(BOUNDS, name)
}

export function libraryTarget(name: TargetName): Target {
  return { name, ...BOUNDS[name] }
}
