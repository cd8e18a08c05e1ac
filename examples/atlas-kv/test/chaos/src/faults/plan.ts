// Which faults come when. It depends on the seed alone; who the leader is, and whom another fault has already, is known only then.
import type { SimulationRandom } from '../../../../../../dist/testing/base/prng.js'

/** Tasks of an operator, which run one at a time. */
const MAINTENANCE_KINDS = ['demote', 'add-node', 'remove-node', 'replace-node', 'certificate', 'upgrade'] as const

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
  'snapshot',
  ...MAINTENANCE_KINDS,
] as const

export type FaultKind = (typeof FAULT_KINDS)[number]
export type MaintenanceKind = (typeof MAINTENANCE_KINDS)[number]

export function isMaintenance(kind: FaultKind): kind is MaintenanceKind {
  return MAINTENANCE_KINDS.some((each) => each === kind)
}

export interface PlannedFault {
  readonly kind: FaultKind
  /** Since the fault before began. */
  readonly afterMs: number
  /** How long it lasts. */
  readonly forMs: number
  /** The leader of that moment, else the member with that number, modulo their count. */
  readonly onLeader: boolean
  readonly node: number
  /** How bad it is, 0 to 1. */
  readonly strength: number
}

/** Some overlap, and often a majority is left alone. */
const GAP_MS = [1_000, 4_000] as const
const LASTS_MS = [200, 4_000] as const

/** Every kind once, in random order. */
export function planRound(random: SimulationRandom, kinds: readonly FaultKind[]): readonly PlannedFault[] {
  return inOrder(random.shuffle(kinds)).map((kind) => ({
    kind,
    afterMs: random.between(...GAP_MS),
    forMs: random.between(...LASTS_MS),
    onLeader: random.chance(0.5),
    node: random.integer(0, 11),
    strength: random.next(),
  }))
}

/** The upgrade comes first, because changes of members wait for it. A node is added before one is removed, so that a round ends with three. */
function inOrder(shuffled: readonly FaultKind[]): readonly FaultKind[] {
  const kinds = shuffled.toSorted((one, other) => Number(other === 'upgrade') - Number(one === 'upgrade'))
  const [add, remove] = [kinds.indexOf('add-node'), kinds.indexOf('remove-node')]
  return remove >= 0 && remove < add ? kinds.with(remove, 'add-node').with(add, 'remove-node') : kinds
}
