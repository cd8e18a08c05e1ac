// The `descriptors` profile: the built-in WalLogStore occasionally fails to open a file during startup, segment writes
// and reads.
import type { NemesisKind } from './nemesis-kinds.js'
import { type BiasedSettings, type Draw, workloadOf } from './swarm-draw.js'

/** Fault mixes to pick from. Each includes restarts, which also revive processes that stopped after a failed open. */
const FAULT_MIXES: readonly (readonly NemesisKind[])[] = [
  ['crash'],
  ['crash', 'crashAll', 'crashStarting'],
  ['crash', 'crashAtEffect', 'crashLeader'],
  ['crash', 'isolateLeader', 'snapshot'],
]

export function drawDescriptors({ random, unitMs, drawn }: Draw): Partial<BiasedSettings> {
  const slowest = unitMs / random.pick([200, 50])
  const snapshot = { everyEntries: random.integer(10, 80), trailingEntries: random.pick([0, 10]) }
  const workload = workloadOf(unitMs, {
    clients: random.integer(3, 6),
    thinkMs: [unitMs / 100, unitMs / 10],
    timeoutMs: [unitMs, unitMs * 4],
    readRatio: 0.1,
    burst: random.pick([3, 8]),
  })
  return {
    ...(random.chance(0.6) ? { snapshot } : {}),
    limits: { ...drawn.limits, appendEntries: 1024, appendBytes: 1024 * 1024, uncommittedBytes: 64 * 1024 * 1024 },
    links: { ...drawn.links, damageRatio: 0, bulkLossRatio: 0 },
    disk: {
      writeMs: [slowest / 10, slowest],
      readMs: [0.01, slowest / 10],
      failedOpenRatio: random.pick([0.01, 0.05, 0.15]),
    },
    levelRatio: 0,
    walRatio: 1,
    nemesis: {
      kinds: random.pick(FAULT_MIXES),
      intervalMs: [unitMs / 2, 3 * unitMs],
      durationMs: [unitMs / 10, unitMs],
    },
    // Long commands, so that each run fills many segments.
    workload: { ...workload, paddingBytes: [100, 240] },
  }
}
