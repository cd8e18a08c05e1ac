// Draws a run's settings before it starts: cluster size, limits, and the kinds and frequency of faults. Runs with every
// fault kind enabled rarely reach deep states, while runs with only a few often do (swarm testing).
import { NEMESIS_KINDS, type NemesisKind, type NemesisSettings } from './nemesis-kinds.js'
import type { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import { drawRestartBias } from './restart-bias.js'
import { BIASES } from './swarm-biases.js'
import type { Bias, SwarmLimits, SwarmSettings } from './swarm-settings.js'
import type { DiskSpeed } from '../../../../dist/testing/disk/virtual-disk.js'
import type { LinkFaults } from '../../../../dist/testing/world/link-faults.js'
import type { WorkloadSettings } from './workload.js'

/** Maximum number of events in the fault phase. */
const MAX_EVENTS = 4_000

/** Profiles that run nodes with a simple state machine. `default` is a mix; each of the others uses a single bias. */
export type SwarmProfile = 'default' | Bias

/**
 * Profiles that have their own runner. Most test a layer above the Raft node. They don't support fault scripts (plans);
 * see `cluster-profile/`, `data-profile/`, `deployments/`, `level-profile/`, `conflict-profile/`,
 * `rollout-profile/`, `regions-profile/` and `transaction-profile/`.
 */
const LAYER_PROFILES = [
  'cluster',
  'data',
  'deployments',
  'churn',
  'level',
  'conflicts',
  'rollouts',
  'regions',
  'transactions',
] as const

type LayerProfile = (typeof LAYER_PROFILES)[number]

export type Profile = SwarmProfile | LayerProfile

export const PROFILES: readonly Profile[] = ['default', ...(Object.keys(BIASES) as Bias[]), ...LAYER_PROFILES]

export function isLayerProfile(profile: string | undefined): profile is LayerProfile {
  return LAYER_PROFILES.some((name) => name === profile)
}

/** Biases in the default profile, weighted by how often each is listed. */
const MIX: readonly (Bias | null)[] = [
  null,
  null,
  'figure8',
  'figure8',
  'staleReads',
  'elections',
  'lateCopies',
  'divergence',
  'shortLives',
]

/** Fraction of runs that use LevelLogStore. Most runs store plain entries instead, which is faster. */
export const LEVEL_RATIO = 0.25
const WAL_RATIO = 0.3

/** Fraction of runs in which the nodes differ in their timings, and likewise in `forwardProposals`. */
const MIXED_OPTIONS_RATIO = 0.15

/** Fault kinds that can add a node that has never restarted, and so still runs the old version. */
const ADDING: readonly NemesisKind[] = ['add', 'readd', 'replace']

/** Voter counts for runs without a bias. */
const VOTERS = [1, 2, 3, 3, 3, 3, 4, 5, 5, 5, 6, 7] as const

const ELECTION_TIMEOUTS_MS = [150, 500, 1_000, 3_000, 10_000] as const

/** Draws the settings for one run. */
export function drawSwarm(random: SimulationRandom, profile: SwarmProfile = 'default'): SwarmSettings {
  const name = profile === 'default' ? random.pick(MIX) : profile
  const bias = name === null ? null : BIASES[name]
  const electionTimeoutMs = random.pick(bias?.electionTimeoutsMs ?? ELECTION_TIMEOUTS_MS)
  const heartbeatIntervalMs = Math.floor(electionTimeoutMs / random.pick([3, 3, 4, 6]))
  const voters = random.pick(bias?.voters ?? VOTERS)
  const unitMs = electionTimeoutMs
  const durationMs = unitMs * random.integer(20, 80)
  const drawn = {
    limits: drawLimits(random),
    links: drawLinks(random, unitMs),
    disk: drawDisk(random, unitMs),
    levelRatio: LEVEL_RATIO,
    // Single-bias profiles skip the WAL store, so that their seeds produce unchanged runs. Only `storage` and
    // `descriptors` enable it.
    walRatio: profile === 'default' ? WAL_RATIO : 0,
    workload: drawWorkload(random, unitMs),
    nemesis: drawNemesis(random, unitMs),
  }
  const returns = drawRestartBias({ bias: name, voters, unitMs }, random.fork('what comes back'))
  const { limits, snapshot, learners, ...biased } = { ...drawn, ...bias?.draw({ random, unitMs, drawn }), ...returns }
  const policy = snapshot === undefined ? {} : { snapshot }
  const more = learners === undefined ? {} : { learners }
  const stallTimeouts = random.fork('storage stall').pick([1, 2])
  const timings = { electionTimeoutMs, heartbeatIntervalMs, storageStallMs: stallTimeouts * electionTimeoutMs }
  const shape = { voters, ...more, options: { ...timings, limits, ...policy } }
  // Don't mix versions in runs that add nodes: a node on the old version correctly stops when it joins an upgraded
  // cluster.
  const mayMix = !biased.nemesis.kinds.some((kind) => ADDING.includes(kind))
  const mixesVersions = mayMix && random.fork('versions').chance(0.25)
  // The TCP transport's own timeouts don't allow for shorter election timeouts.
  const mixesTimings = biased.mixesTimings ?? (name !== 'tcp' && random.fork('timings').chance(MIXED_OPTIONS_RATIO))
  const mixesForwarding = random.fork('forwarding').chance(MIXED_OPTIONS_RATIO)
  return {
    bias: name,
    shape,
    ...biased,
    mixesVersions,
    mixesTimings,
    mixesForwarding,
    durationMs,
    maxEvents: MAX_EVENTS,
  }
}

function drawLimits(random: SimulationRandom): SwarmLimits {
  return {
    appendEntries: random.pick([1, 2, 3, 8, 1024]),
    inflightMessages: random.pick([1, 2, 4, 256]),
    appendBytes: random.pick([16, 128, 1024 * 1024]),
    inflightBytes: random.pick([64, 1024, 8 * 1024 * 1024]),
    commandBytes: 256,
    uncommittedBytes: random.pick([256, 1024, 4096, 64 * 1024 * 1024]),
  }
}

function drawLinks(random: SimulationRandom, unitMs: number): LinkFaults {
  const maybe = (probability: number, most: number): number => (random.chance(probability) ? random.next() * most : 0)
  const shortest = random.pick([0.1, 1, unitMs / 50])
  return {
    lossRatio: maybe(0.5, 0.2),
    bulkLossRatio: maybe(0.2, 0.7),
    duplicateRatio: maybe(0.5, 0.3),
    latencyMs: [shortest, shortest + random.pick([0.5, unitMs / 50, unitMs / 8])],
    straggleRatio: maybe(0.4, 0.1),
    straggleMs: unitMs * random.pick([0.5, 2, 6]),
    keepsOrder: random.chance(0.4),
    damageRatio: maybe(0.2, 0.05),
  }
}

function drawDisk(random: SimulationRandom, unitMs: number): DiskSpeed {
  const longest = random.pick([0.5, 2, unitMs / 10, unitMs / 3])
  return { writeMs: [longest / 10, longest], readMs: [0.01, random.pick([0.1, unitMs / 20, Math.min(unitMs, 1_000)])] }
}

function drawNemesis(random: SimulationRandom, unitMs: number): NemesisSettings {
  const kinds = NEMESIS_KINDS.filter(() => random.chance(0.4))
  const pace = unitMs * random.pick([0.7, 1.5, 4])
  const length = unitMs * random.pick([0.3, 1, 3])
  return { kinds, intervalMs: [pace / 4, pace * 2], durationMs: [length / 4, length * 2] }
}

function drawWorkload(random: SimulationRandom, unitMs: number): WorkloadSettings {
  const think = unitMs * random.pick([0.02, 0.1, 0.5])
  return {
    clients: random.integer(1, 6),
    thinkMs: [think / 10, think],
    timeoutMs: [unitMs * random.pick([0.2, 2]), unitMs * random.pick([2, 6])],
    longestStalenessMs: 4 * unitMs,
    readRatio: random.pick([0.1, 0.4, 0.8]),
    burst: random.pick([1, 1, 3, 8]),
    paddingBytes: [0, random.pick([0, 12, 60])],
  }
}
