// The library's performance targets, for three processes on one two-core machine, 256 B commands and durable writes.
// Benchmarks report their figures under these names.
import type { Target } from './targets.js'

const lower = (floor: number, goal: number) => ({ floor, goal, better: 'lower' as const })
const higher = (floor: number, goal: number) => ({ floor, goal, better: 'higher' as const })

const SHARED_MACHINE = 'all nodes share the processors and the disk of one machine'

/**
 * A is a raw durable write and R a raw round trip. The first three targets are the project's original requirements.
 * `known` gives an explanation that a profile can't provide.
 */
const BOUNDS = {
  'proposals/s-at-64': higher(10_000, 10_000),
  'commit-p50-ms-at-64': lower(10, 10),
  'commit-p99-ms-at-64': lower(10, 10),
  'one-proposer-p50-in-A+R': {
    ...lower(2.5, 1.5),
    known: {
      at: 2.69,
      why: 'three nodes need nine turns of their event loops, three writes of logs and four socket writes for it, and each of these wakes another thread',
    },
  },
  'one-proposer-p99-in-A+R': {
    ...lower(10, 5),
    known: { at: 8.46, why: 'three logs share one disk, which now and then keeps all of them waiting for 2 to 5 ms' },
  },
  'one-write-beside-8-hashes-in-that-without': lower(15, 5),
  'longest-turn-with-15-MiB-commands-ms': lower(80, 30),
  'core-alone-µs-a-proposal': lower(7.5, 4),
  'processor-µs-a-proposal-at-64': lower(25, 16),
  'speed-after-3-s-in-that-when-warm': higher(0.8, 0.8),
  'throughput-of-1-node-in-that-of-3': higher(1.6, 2),
  'throughput-of-5-nodes-in-that-of-3': { ...higher(0.4, 0.5), known: { at: 0.493, why: SHARED_MACHINE } },
  'throughput-of-7-nodes-in-that-of-3': { ...higher(0.3, 0.4), known: { at: 0.365, why: SHARED_MACHINE } },
  'restart-with-1M-entries-wal-s': lower(1, 0.5),
  'restart-with-1M-entries-level-s': lower(0.3, 0.1),
  'snapshot-of-1M-keys-MB/s': higher(150, 300),
  'snapshot-of-1M-keys-longest-stall-ms': lower(20, 10),
  'snapshot-of-1M-keys-p99-in-that-before': lower(1.5, 1.2),
  'failover-after-SIGKILL-median-ms': lower(500, 100),
  'failover-after-SIGKILL-worst-ms': lower(2_000, 1_000),
  'memory-in-flight-above-payload-B': lower(1_024, 500),
  'cost-at-3M-entries-in-that-at-0.1M': lower(1.1, 1.05),
  'heap-after-soak-in-that-after-1M': lower(1.2, 1.05),
} satisfies Readonly<Record<string, Omit<Target, 'name'>>>

export type TargetName = keyof typeof BOUNDS

/** A benchmark's measured values, by target name. */
export type Figures = { readonly [N in TargetName]?: number }

/** Explanations for missed goals, by target name, where the run found one. */
export type Reasons = { readonly [N in TargetName]?: string }

export function libraryTarget(name: TargetName): Target {
  return { name, ...BOUNDS[name] }
}
