// Biases some runs of a profile towards testing the state that nodes restore; see `restart-faults.ts`. It uses its own
// random stream, so the profile's other runs are unaffected.
import type { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import { type BiasedSettings, workloadOf } from './swarm-draw.js'
import type { Bias } from './swarm-settings.js'

/** Fraction of runs with this bias, in the profiles that support it. */
const RESTART_BIAS_RATIO = 0.25

interface Drawn {
  readonly bias: Bias | null
  readonly voters: number
  readonly unitMs: number
}

/** Returns overrides for the drawn settings. Empty for most runs. */
export function drawRestartBias({ bias, voters, unitMs }: Drawn, random: SimulationRandom): Partial<BiasedSettings> {
  if (voters < 3 || !random.chance(RESTART_BIAS_RATIO)) return {}
  switch (bias) {
    case 'lease':
      return drawPromises(random, unitMs)
    case 'snapshots':
      return drawInstalls(random, unitMs)
    case 'membership':
      return drawBootstraps(unitMs)
    default:
      return {}
  }
}

/** Settings for lease promise runs. Writes are rare, so that a node that was partitioned can still be elected. */
function drawPromises(random: SimulationRandom, unitMs: number): Partial<BiasedSettings> {
  const intervalMs = [2.5 * unitMs, 4.5 * unitMs] as const
  return {
    nemesis: { kinds: ['crashPromised'], intervalMs, durationMs: [unitMs, 2 * unitMs] },
    workload: workloadOf(unitMs, {
      clients: random.integer(2, 4),
      thinkMs: [unitMs / 40, unitMs / 4],
      timeoutMs: [unitMs, unitMs * 6],
      readRatio: 0.98,
      leaseRatio: 1,
      burst: 1,
    }),
  }
}

/**
 * Settings for snapshot install runs. Writes are rare, so that a node can become leader with no entries after its
 * snapshot.
 */
function drawInstalls(random: SimulationRandom, unitMs: number): Partial<BiasedSettings> {
  return {
    snapshot: { everyEntries: 1, trailingEntries: 0 },
    nemesis: {
      kinds: ['installLate'],
      intervalMs: [4 * unitMs, 8 * unitMs],
      durationMs: [1.5 * unitMs, 4 * unitMs],
    },
    workload: workloadOf(unitMs, {
      clients: random.integer(1, 2),
      thinkMs: [unitMs / 2, unitMs * 3],
      timeoutMs: [unitMs, unitMs * 6],
      readRatio: random.pick([0.1, 0.4]),
      burst: 1,
    }),
  }
}

/**
 * Settings for bootstrap runs. The bootstrapping node is the first leader, and crashes before it has added all other
 * nodes.
 */
function drawBootstraps(unitMs: number): Partial<BiasedSettings> {
  const durationMs = [unitMs / 4, unitMs] as const
  return { foundsUnderFaults: true, nemesis: { kinds: ['crashNewLeader'], intervalMs: [0, unitMs], durationMs } }
}
