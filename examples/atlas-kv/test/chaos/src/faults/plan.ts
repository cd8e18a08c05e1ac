// Plans the fault schedule from the seed alone. The current leader, and the nodes claimed by other faults, are resolved
// at injection time.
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
  /** Delay since the start of the previous fault. */
  readonly afterMs: number
  /** Duration of the fault. */
  readonly forMs: number
  /**
   * Whether to target the current leader. Otherwise the target is the member at index `node`, modulo the member count.
   */
  readonly onLeader: boolean
  readonly node: number
  /** Severity, from 0 to 1. */
  readonly strength: number
}

/** Range of delays between faults, chosen so that some faults overlap but a majority is often unaffected. */
const GAP_MS = [1_000, 4_000] as const
const DURATION_MS = [200, 4_000] as const

/** Plans one fault of each kind, in random order. */
export function planRound(random: SimulationRandom, kinds: readonly FaultKind[]): readonly PlannedFault[] {
  return inOrder(random.shuffle(kinds)).map((kind) => ({
    kind,
    afterMs: random.between(...GAP_MS),
    forMs: random.between(...DURATION_MS),
    onLeader: random.chance(0.5),
    node: random.integer(0, 11),
    strength: random.next(),
  }))
}

/**
 * Moves the upgrade first, because membership changes must wait for it, and `add-node` before `remove-node`, so that a
 * round ends with three nodes.
 */
function inOrder(shuffled: readonly FaultKind[]): readonly FaultKind[] {
  const kinds = shuffled.toSorted((one, other) => Number(other === 'upgrade') - Number(one === 'upgrade'))
  const add = kinds.indexOf('add-node')
  const remove = kinds.indexOf('remove-node')
  return remove >= 0 && remove < add ? kinds.with(remove, 'add-node').with(add, 'remove-node') : kinds
}
