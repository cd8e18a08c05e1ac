// What a bias of the swarm gets and may change.
import type { SnapshotPolicy } from '../../../../dist/node/options/snapshot-policy.js'
import type { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import type { SessionSettings } from './session-clients.js'
import type { SwarmLimits, SwarmSettings } from './swarm-settings.js'
import type { WorkloadSettings } from './workload.js'

/** What a bias may change. */
export type Bent = Pick<SwarmSettings, 'links' | 'disk' | 'levelRatio' | 'walRatio' | 'workload' | 'nemesis'> & {
  readonly limits: SwarmLimits
  readonly snapshot?: SnapshotPolicy | undefined
  readonly learners?: number | undefined
  readonly sessions?: SessionSettings | undefined
  /** Each life of a node draws an election timeout of its own. */
  readonly mixesTimings?: boolean | undefined
  /** The cluster is bootstrapped while faults are happening. */
  readonly foundsUnderFaults?: boolean | undefined
  /** Nodes communicate over the shipped TCP transport. */
  readonly usesTcp?: boolean | undefined
}

export interface Draw {
  readonly random: SimulationRandom
  /** The election timeout, in ms. All other times are drawn in this unit. */
  readonly unitMs: number
  /** The run as it would be without the bias. */
  readonly drawn: Bent
}

export interface SwarmBias {
  /** Sizes of the cluster. A leader that was paused fools clients only together with others, so some mistakes need larger clusters. */
  readonly voters: readonly number[]
  /** Election timeouts, in ms. @defaultValue 150 ms to 10 s */
  readonly electionTimeoutsMs?: readonly number[] | undefined
  readonly draw: (draw: Draw) => Partial<Bent>
}

/** Clients with short commands. */
export function workloadOf(
  unitMs: number,
  drawn: Omit<WorkloadSettings, 'longestStalenessMs' | 'paddingBytes'> & Partial<WorkloadSettings>,
): WorkloadSettings {
  return { longestStalenessMs: 4 * unitMs, paddingBytes: [0, 0], ...drawn }
}
