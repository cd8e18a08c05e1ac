// Some runs of a profile are about what nodes bring back: see `restart-faults.ts`. They have their own random stream, so
// that the other runs of the profile are unaffected.
import type { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import { type Bent, workloadOf } from './swarm-draw.js'
import type { Bias } from './swarm-settings.js'

/** Fraction of such runs in a profile that has them. */
const RETURNS_RATIO = 0.25

interface Drawn {
  readonly bias: Bias | null
  readonly voters: number
  readonly unitMs: number
}

/** What such a run changes in what was drawn; nothing in most runs. */
export function drawReturns({ bias, voters, unitMs }: Drawn, random: SimulationRandom): Partial<Bent> {
  if (voters < 3 || !random.chance(RETURNS_RATIO)) return {}
  switch (bias) {
    case 'lease':
      return drawPromises(random, unitMs)
    case 'snapshots':
      return drawInstalls(random, unitMs)
    case 'membership':
      return drawFoundings(unitMs)
    default:
      return {}
  }
}

/** Hardly anything is written, so that a node that was cut off may still be elected. */
function drawPromises(random: SimulationRandom, unitMs: number): Partial<Bent> {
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

/** Hardly anything is written, so that a node may lead before any entry has arrived after its snapshot. */
function drawInstalls(random: SimulationRandom, unitMs: number): Partial<Bent> {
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

/** The first leader is the founder, which dies before it has added all the other nodes. */
function drawFoundings(unitMs: number): Partial<Bent> {
  const durationMs = [unitMs / 4, unitMs] as const
  return { foundsUnderFaults: true, nemesis: { kinds: ['crashNewLeader'], intervalMs: [0, unitMs], durationMs } }
}
