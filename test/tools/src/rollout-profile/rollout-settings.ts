// Draws the cluster, the release and the manner of deployment for one run of the `rollouts` profile, and the members
// that it adds.
import type { NodeId } from '../../../../dist/core/types.js'
import type { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import type { ClusterShape } from '../../../../dist/testing/cluster/fault-plan.js'
import { HEALTHY_LINKS, type LinkFaults } from '../../../../dist/testing/world/link-faults.js'
import type { Release } from './releases.js'

/** The election timeout, in which the profile measures all durations. */
export const UNIT_MS = 200

/**
 * - `waiting`: node by node; it waits for `ready()`, and halts at the first member that isn't ready.
 * - `blind`: node by node, whatever happens, while a supervisor restarts what stops.
 * - `batched`: likewise, but a majority of the members at once, and then the others.
 * - `together`: all members stop, and then all start.
 */
export type Manner = 'waiting' | 'blind' | 'batched' | 'together'

export interface RolloutSettings {
  readonly shape: ClusterShape
  readonly links: LinkFaults
  readonly hasDigest: boolean
  readonly rollout: Manner
  readonly rollback: Exclude<Manner, 'waiting'>
  /** Fraction of the commands that the changed release applies differently. */
  readonly affectedRatio: number
  /** The number of members that are upgraded before the first such command is sent; 0 if they are sent all along. */
  readonly affectedAfter: number
  /** Fraction of a deployment's restarts that kill the process instead of stopping it. */
  readonly killRatio: number
  /** Mean time between two crashes or partitions, in ms; null if there are none. */
  readonly faultIntervalMs: number | null
  /** Mean time between two calls, in ms. */
  readonly callIntervalMs: number
}

export function drawRolloutSettings(random: SimulationRandom): RolloutSettings {
  const voters = random.pick([1, 3, 3, 3, 5, 5])
  const snapshot = { everyEntries: random.pick([4, 15, 60, 10_000, 10_000]), trailingEntries: random.pick([0, 3, 20]) }
  const options = { electionTimeoutMs: UNIT_MS, heartbeatIntervalMs: UNIT_MS / 3, snapshot }
  return {
    shape: { voters, learners: random.chance(0.25) ? 1 : 0, options },
    links: random.chance(0.7) ? HEALTHY_LINKS : drawLossyLinks(random),
    hasDigest: random.chance(0.3),
    rollout: random.pick(['waiting', 'waiting', 'blind', 'blind', 'batched', 'together']),
    rollback: random.pick(['blind', 'blind', 'together']),
    affectedRatio: random.pick([1, 1, 0.3, 0.05]),
    affectedAfter: random.chance(0.5) ? 0 : Math.floor(voters / 2) + Number(random.chance(0.15)),
    killRatio: random.pick([0, 0.3, 1]),
    faultIntervalMs: random.pick([null, 3 * UNIT_MS, 8 * UNIT_MS]),
    callIntervalMs: UNIT_MS / random.pick([1, 3, 6]),
  }
}

interface NewMember {
  readonly id: NodeId
  readonly release: Release
  /** The time that it takes to apply the log, in ms. */
  readonly replayMs: number
}

export interface AdditionSettings {
  readonly newMembers: readonly NewMember[]
  /** The call that asks for the vote. Before `promote`, the member is added as a learner. */
  readonly call: 'addMember' | 'promote' | 'changeMembership'
  /** The faults during that call; null if there are none. */
  readonly faults: { readonly links: LinkFaults; readonly intervalMs: number } | null
  /** Whether a new member that stops is restarted. */
  readonly isSupervised: boolean
  /** Fraction of the commands that the other releases apply differently. */
  readonly affectedRatio: number
}

export function drawAdditionSettings(random: SimulationRandom): AdditionSettings {
  const call = random.pick(['addMember', 'promote', 'changeMembership'] as const)
  // These ids sort after those of the initial members, whose position tells whether they are voters.
  const ids = call === 'changeMembership' ? ['x1', 'x2'] : ['x1']
  const newMembers = ids.map((id) => ({
    id,
    release: random.pick(['original', 'changed', 'broken'] as const),
    // The longest exceeds the time after which a leader gives up on a silent learner.
    replayMs: random.pick([0, 0, 3, 15]) * UNIT_MS,
  }))
  const links = random.chance(0.5) ? HEALTHY_LINKS : drawLossyLinks(random)
  return {
    newMembers,
    call,
    faults: random.chance(0.5) ? null : { links, intervalMs: random.pick([2, 6]) * UNIT_MS },
    isSupervised: random.chance(0.3),
    affectedRatio: random.pick([1, 1, 0.3]),
  }
}

function drawLossyLinks(random: SimulationRandom): LinkFaults {
  return {
    ...HEALTHY_LINKS,
    lossRatio: random.pick([0.01, 0.1]),
    duplicateRatio: random.pick([0, 0.1]),
    latencyMs: [0.2, UNIT_MS / random.pick([5, 20])],
    keepsOrder: random.chance(0.5),
  }
}
