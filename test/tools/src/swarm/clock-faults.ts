// Clock faults: time services slew the nodes' clocks, and wall clocks jump and are later corrected.
import type { NodeId } from '../../../../dist/core/types.js'
import type { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import type { FaultKind } from '../../../../dist/testing/cluster/fault-plan.js'

const HOUR_MS = 3_600_000

/** Possible temporary wall clock offsets, in ms. */
const JUMPS_MS = [HOUR_MS, HOUR_MS, 60_000, 3_000, -3_000, -HOUR_MS]

interface Clocked {
  readonly ids: readonly NodeId[]
  readonly leader: { readonly id: NodeId } | null
  readonly clockRates: { readonly slowest: number; readonly fastest: number }
}

/** Faults to inject together, and the faults that later undo them. `ends` is empty if the change may stay. */
interface ClockFaults {
  readonly faults: readonly FaultKind[]
  readonly ends: readonly FaultKind[]
}

export function drawClockFaults(
  kind: 'clockRate' | 'slewApart' | 'wallClock',
  node: NodeId,
  { ids, leader, clockRates: { slowest, fastest } }: Clocked,
  random: SimulationRandom,
): ClockFaults {
  if (kind === 'clockRate') {
    return { faults: [{ type: kind, node, ratio: random.between(slowest, fastest) }], ends: [] }
  }
  if (kind === 'slewApart') {
    const rateOf = (id: NodeId): number => (id === leader?.id ? slowest : fastest)
    return { faults: ids.map((id) => ({ type: 'clockRate', node: id, ratio: rateOf(id) })), ends: [] }
  }
  const jump = { type: kind, node, aheadMs: random.pick(JUMPS_MS) } as const
  return { faults: [jump], ends: [{ ...jump, aheadMs: 0 }] }
}
