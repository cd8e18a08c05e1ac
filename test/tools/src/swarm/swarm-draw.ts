// Input and output types of a swarm bias.
import type { SnapshotPolicy } from '../../../../dist/node/options/snapshot-policy.js'
import type { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import type { SessionSettings } from './session-clients.js'
import type { SwarmLimits, SwarmSettings } from './swarm-settings.js'
import type { WorkloadSettings } from './workload.js'

/** The settings that a bias may override. */
export type BiasedSettings = Pick<
  SwarmSettings,
  'links' | 'disk' | 'levelRatio' | 'walRatio' | 'workload' | 'nemesis'
> & {
  readonly limits: SwarmLimits
  readonly snapshot?: SnapshotPolicy | undefined
  readonly learners?: number | undefined
  readonly sessions?: SessionSettings | undefined
  /** Whether each incarnation of a node draws its own election timeout. */
  readonly mixesTimings?: boolean | undefined
  /** Whether the cluster is bootstrapped while faults are being injected. */
  readonly foundsUnderFaults?: boolean | undefined
  /** Whether nodes communicate over the built-in TCP transport. */
  readonly usesTcp?: boolean | undefined
  /** Whether the state machines keep their states on disk. */
  readonly statesOnDisk?: boolean | undefined
  /** Whether the disks that hold those states report their free space, which runs short at times. */
  readonly reportsSpace?: boolean | undefined
}

export interface Draw {
  readonly random: SimulationRandom
  /** The election timeout, in ms. All other times are drawn in this unit. */
  readonly unitMs: number
  /** The settings as drawn before the bias is applied. */
  readonly drawn: BiasedSettings
}

export interface SwarmBias {
  /**
   * Voter counts to pick from. Some bugs need larger clusters: a paused leader can only mislead clients if other nodes
   * are paused with it.
   */
  readonly voters: readonly number[]
  /** Election timeouts, in ms. @defaultValue 150 ms to 10 s */
  readonly electionTimeoutsMs?: readonly number[] | undefined
  readonly draw: (draw: Draw) => Partial<BiasedSettings>
}

/** Returns workload settings that default to unpadded commands. */
export function workloadOf(
  unitMs: number,
  drawn: Omit<WorkloadSettings, 'longestStalenessMs' | 'paddingBytes'> & Partial<WorkloadSettings>,
): WorkloadSettings {
  return { longestStalenessMs: 4 * unitMs, paddingBytes: [0, 0], ...drawn }
}
