// Bias for the built-in TCP transport: connections drop, and reconnection attempts hang, fail or reach the wrong node.
import type { NodeId } from '../../../../dist/core/types.js'
import { DEFAULT_LIMITS } from '../../../../dist/node/options/limits.js'
import type { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import type { FaultKind } from '../../../../dist/testing/cluster/fault-plan.js'
import type { NemesisKind, NemesisSettings } from './nemesis-kinds.js'
import { type BiasedSettings, type Draw, workloadOf } from './swarm-draw.js'
import { HEALTHY_LINKS } from '../../../../dist/testing/world/link-faults.js'

export function drawTcp({ random, unitMs, drawn }: Draw): Partial<BiasedSettings> {
  const slowest = unitMs / random.pick([200, 50, 20])
  const links = {
    ...HEALTHY_LINKS,
    latencyMs: [slowest / 10, slowest],
    lossRatio: random.pick([0, 0, 0.02]),
    straggleRatio: random.pick([0, 0.02]),
    straggleMs: unitMs / 2,
    damageRatio: random.pick([0, 0, 0.01]),
  } as const
  const kinds = random.pick<NemesisKind[]>([
    ['address', 'crashLeader'],
    ['address', 'reset', 'reset'],
    ['address', 'address', 'crash', 'crashLoop', 'reset'],
    ['address', 'isolateLeader', 'partition', 'cut'],
    ['address', 'stop', 'transfer', 'pauseLeader', 'clog'],
    ['address', 'crashAll', 'crashAtEffect', 'pause'],
  ])
  // Runs that allow large commands end by sending one over a slow link.
  const { commandBytes } = DEFAULT_LIMITS
  return {
    limits: drawn.limits.uncommittedBytes > commandBytes ? { ...drawn.limits, commandBytes } : drawn.limits,
    links,
    disk: drawn.disk,
    usesTcp: true,
    nemesis: { kinds, intervalMs: [unitMs / 2, unitMs * 4], durationMs: [unitMs / 2, unitMs * 6] },
    workload: workloadOf(unitMs, {
      clients: random.integer(2, 5),
      thinkMs: [unitMs / 50, unitMs / random.pick([2, 10])],
      timeoutMs: [unitMs, unitMs * 6],
      readRatio: random.pick([0.1, 0.4]),
      burst: random.pick([1, 3]),
    }),
  }
}

/**
 * Returns faults that make new connections to the node fail for a while. Usually also resets a connection, to force a
 * reconnect.
 */
export function drawBadAddress(
  node: NodeId,
  { ids }: { readonly ids: readonly NodeId[] },
  random: SimulationRandom,
  { durationMs }: NemesisSettings,
): readonly FaultKind[] {
  const is = random.pick(['silent', 'unknown', 'taken'] as const)
  const fault: FaultKind = { type: 'address', node, is, forMs: random.between(...durationMs) }
  const [one, other] = random.shuffle(ids)
  if (one === undefined || other === undefined || random.chance(0.3)) return [fault]
  return [fault, { type: 'reset', nodes: [one, other] }]
}
