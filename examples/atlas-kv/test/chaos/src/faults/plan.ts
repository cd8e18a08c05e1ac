// Which faults come when. It depends on the seed alone; who the leader is, and whom another fault has already, is known only then.
import type { SimulationRandom } from '../../../../../../dist/testing/base/prng.js'

export const FAULT_KINDS = [
  'kill',
  'kill-all',
  'stop',
  'restart',
  'partition',
  'one-way',
  'lost-link',
  'slow-links',
  'clock',
  'full-disk',
  'transfer',
  'demote',
  'snapshot',
] as const

export type FaultKind = (typeof FAULT_KINDS)[number]

export interface PlannedFault {
  readonly kind: FaultKind
  /** Since the fault before began. */
  readonly afterMs: number
  /** How long it lasts. */
  readonly forMs: number
  /** The leader of that moment, else the node with that number. */
  readonly onLeader: boolean
  readonly node: number
  /** How bad it is, 0 to 1. */
  readonly strength: number
}

/** Some overlap, and often a majority is left alone. */
const GAP_MS = [1_000, 4_000] as const
const LASTS_MS = [200, 4_000] as const

/** Every kind once, in an order of their own. */
export function planRound(random: SimulationRandom, kinds: readonly FaultKind[]): readonly PlannedFault[] {
  return random.shuffle(kinds).map((kind) => ({
    kind,
    afterMs: random.between(...GAP_MS),
    forMs: random.between(...LASTS_MS),
    onLeader: random.chance(0.5),
    node: random.integer(0, 2),
    strength: random.next(),
  }))
}
