// A simulator run as data: the timed actions of the nemesis and the workload. A plan can be saved, shrunk and replayed.
// The network, disks and clocks still draw from the seed, each from its own stream.
import type { NodeId } from '../../../../dist/core/types.js'
import type { ReadConsistency } from '../../../../dist/node/options/call-options.js'
import type { Check } from '../../../../dist/testing/checkers/checks.js'
import type { Fault } from '../../../../dist/testing/cluster/fault-plan.js'
import { LEVEL_RATIO } from '../swarm/swarm.js'
import type { SwarmSettings } from '../swarm/swarm-settings.js'
import { HEALTHY_DISK } from '../../../../dist/testing/disk/virtual-disk.js'
import { HEALTHY_LINKS } from '../../../../dist/testing/world/link-faults.js'

/** A command of the built-in workload, described by its four-byte number and its size. */
export interface PlannedCommand {
  readonly number: number
  readonly sizeBytes: number
}

export interface PlannedCall {
  readonly atMs: number
  readonly client: number
  readonly on: NodeId
  readonly timeoutMs: number
  readonly action:
    | { readonly type: 'propose'; readonly commands: readonly PlannedCommand[] }
    | {
        readonly type: 'read'
        readonly consistency: ReadConsistency
        readonly minIndex?: number | undefined
        readonly maxStalenessMs?: number | undefined
        /** Whether the query is slow to complete. */
        readonly isSlow: boolean
      }
}

/** The randomly drawn settings, excluding those for the nemesis and the workload. */
export type PlanSettings = Omit<SwarmSettings, 'bias' | 'nemesis' | 'workload'>

export interface SimulationPlan {
  /** Seed for everything that the plan doesn't specify. */
  readonly seed: bigint
  readonly settings: PlanSettings
  /** Faults in time order. `calls` is sorted the same way. */
  readonly faults: readonly Fault[]
  readonly calls: readonly PlannedCall[]
  /** The check that failed when the run was recorded, and the seeded bug, if any. */
  readonly found?: { readonly bug: string | null; readonly check: Check } | undefined
}

/** More entries than any run produces, which disables snapshots and log compaction. */
const MAX_ENTRIES = 1_000_000_000

/** Default settings for a plan. */
export const PLAN_DEFAULTS: PlanSettings = Object.freeze({
  shape: {
    voters: 3,
    learners: 0,
    options: {
      electionTimeoutMs: 500,
      heartbeatIntervalMs: 100,
      // 0 selects the node's default, which depends on its election timeout.
      storageStallMs: 0,
      limits: {
        appendEntries: 1024,
        inflightMessages: 256,
        appendBytes: 1024 * 1024,
        inflightBytes: 8 * 1024 * 1024,
        commandBytes: 256,
        uncommittedBytes: 64 * 1024 * 1024,
      },
      snapshot: { everyEntries: MAX_ENTRIES, trailingEntries: MAX_ENTRIES },
    },
  },
  links: { ...HEALTHY_LINKS, damageRatio: 0, answerStraggleRatio: 0 },
  disk: { ...HEALTHY_DISK, failedOpenRatio: 0 },
  levelRatio: LEVEL_RATIO,
  walRatio: 0,
  mixesTimings: false,
  mixesForwarding: false,
  usesTcp: false,
  foundsUnderFaults: false,
  mixesVersions: false,
  statesOnDisk: false,
  reportsSpace: false,
  durationMs: 0,
  maxEvents: 100_000,
})

/** Returns the settings for a run that executes the plan and generates no random faults or calls. */
export function swarmSettingsOf({ settings, calls }: SimulationPlan): SwarmSettings {
  const longestMs = Math.max(1, ...calls.map(({ timeoutMs }) => timeoutMs))
  const workload = {
    clients: 0,
    thinkMs: [1, 1],
    timeoutMs: [longestMs, longestMs],
    longestStalenessMs: 1,
    readRatio: 0,
    burst: 1,
    paddingBytes: [0, 0],
  } as const
  const { shape } = settings
  const options = { ...shape.options, storageStallMs: shape.options.storageStallMs || undefined }
  return {
    ...settings,
    shape: { ...shape, options },
    bias: null,
    workload,
    nemesis: { kinds: [], intervalMs: [1, 1], durationMs: [1, 1] },
  }
}
