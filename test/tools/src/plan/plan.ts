// A run of the simulator as data: what nemesis and workload did, and when. It can be kept, made smaller and run again. Network,
// disks and clocks still draw from the seed, each from its own stream.
import type { NodeId } from '../../../../dist/core/types.js'
import type { ReadConsistency } from '../../../../dist/node/options/call-options.js'
import type { Check } from '../../../../dist/testing/checkers/checks.js'
import type { Fault } from '../../../../dist/testing/cluster/fault-plan.js'
import { LEVEL_RATIO } from '../swarm/swarm.js'
import type { SwarmSettings } from '../swarm/swarm-settings.js'
import { CALM_DISK } from '../../../../dist/testing/disk/virtual-disk.js'
import { CALM_LINKS } from '../../../../dist/testing/world/link-faults.js'

/** A command of the simulator's own workload: its number, in four bytes, and its length. */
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
        /** The query takes its time. */
        readonly isSlow: boolean
      }
}

/** The drawn settings without those of nemesis and workload. */
export type PlanSettings = Omit<SwarmSettings, 'bias' | 'nemesis' | 'workload'>

export interface SimulationPlan {
  /** Decides everything that is not in the plan. */
  readonly seed: bigint
  readonly settings: PlanSettings
  /** Ordered by time, as are the calls. */
  readonly faults: readonly Fault[]
  readonly calls: readonly PlannedCall[]
  /** How the run failed when it was recorded. */
  readonly found?: { readonly bug: string | null; readonly check: Check } | undefined
}

/** More entries than a run has, so that no snapshot is taken and nothing is forgotten. */
const MAX_ENTRIES = 1_000_000_000

/** Defaults of a plan. */
export const PLAN_DEFAULTS: PlanSettings = Object.freeze({
  shape: {
    voters: 3,
    learners: 0,
    options: {
      electionTimeoutMs: 500,
      heartbeatIntervalMs: 100,
      // The default of a node depends on its election timeout.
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
  links: { ...CALM_LINKS, damageRatio: 0, answerStraggleRatio: 0 },
  disk: { ...CALM_DISK, failedOpenRatio: 0 },
  levelRatio: LEVEL_RATIO,
  walRatio: 0,
  mixesTimings: false,
  usesTcp: false,
  foundsUnderFaults: false,
  mixesVersions: false,
  durationMs: 0,
  maxEvents: 100_000,
})

/** The settings of a run that carries the plan out, and draws no faults and calls. */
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
