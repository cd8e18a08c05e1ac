// Faults in which a node returns within a fraction of an election timeout, or from the leader's snapshot, and soon
// votes or leads. Any state that it failed to restore then matters before a peer can resend it.
import type { NodeId } from '../../../../dist/core/types.js'
import type { FaultKind } from '../../../../dist/testing/cluster/fault-plan.js'
import type { SimulationRandom } from '../../../../dist/testing/base/prng.js'

/** Maximum number of effects that a starting process completes before it crashes. The first is the boot count write. */
const MAX_EFFECTS_OF_START = 6

/** Maximum number of effects of a snapshot installation before the process crashes partway through. */
const MAX_EFFECTS_OF_INSTALL = 4

type Span = readonly [min: number, max: number]

/** The nemesis facilities that these faults use. */
export interface FaultInjector {
  readonly random: SimulationRandom
  /** Duration of reversible faults, in ms. */
  readonly durationMs: Span
  readonly inject: (fault: FaultKind) => void
  readonly later: (delayMs: Span, act: () => void) => void
}

interface ClusterView {
  readonly ids: readonly NodeId[]
  readonly leader: { readonly id: NodeId } | null
}

interface ObservableCluster extends ClusterView {
  /** Calls `act` once, right after the next node starts or finishes installing a snapshot. */
  onNext(moment: 'installing' | 'installed', act: (id: NodeId) => void): void
}

/** Crashes and restarts a node repeatedly, so that messages for one incarnation reach the next (H66, H95). */
export function crashLoop({ random, durationMs: [shortest], inject, later }: FaultInjector, node: NodeId): void {
  const incarnations = random.integer(2, 5)
  inject({ type: 'crash', node })
  let atMs = 0
  for (let incarnation = 1; incarnation <= incarnations; incarnation++) {
    atMs += random.between(0, shortest / 4)
    later([atMs, atMs], () => inject({ type: 'restart', node }))
    atMs += random.between(0, shortest)
    if (incarnation < incarnations) later([atMs, atMs], () => inject({ type: 'crash', node }))
  }
}

/** Crashes a node at a random effect during or just after its startup (H80). */
export function crashStarting({ random, durationMs, inject, later }: FaultInjector, node: NodeId): void {
  inject({ type: 'crash', node })
  const incarnations = random.integer(1, 4)
  for (let incarnation = 1, atMs = 0; incarnation <= incarnations; incarnation++) {
    atMs += random.between(...durationMs)
    const afterEffects = random.integer(0, MAX_EFFECTS_OF_START)
    later([atMs, atMs], () => {
      inject({ type: 'restart', node })
      inject({ type: 'crash', node, afterEffects })
    })
  }
  const [, longest] = durationMs
  later([(incarnations + 1) * longest, (incarnations + 2) * longest], () => inject({ type: 'restart', node }))
}

/**
 * Leaves the leader with a bare quorum, so that the other nodes campaign. Then just enough of its voters to complete
 * their majority are cut off from the leader. These either crash and restart, usually long before their lease promise
 * expires (H69), or only have their connection to the leader reset (H117).
 */
export function crashPromised(
  { random, durationMs, inject, later }: FaultInjector,
  { ids, leader }: ClusterView,
): void {
  if (leader === null) return
  const others = random.shuffle(ids.filter((id) => id !== leader.id))
  const needed = Math.floor(ids.length / 2)
  const promised = others.splice(0, needed)
  if (others.length === 0) return
  const part = (node: NodeId): void => {
    inject({ type: 'cut', from: leader.id, to: node })
    inject({ type: 'cut', from: node, to: leader.id })
  }
  for (const other of others) part(other)
  const [shortest] = durationMs
  later(durationMs, () => {
    const onlyReset = random.chance(0.3)
    for (const node of promised.slice(0, needed + 1 - others.length)) {
      inject(onlyReset ? { type: 'reset', nodes: [leader.id, node] } : { type: 'crash', node })
      if (onlyReset) continue
      later(random.chance(0.8) ? [0, shortest / 4] : durationMs, () => inject({ type: 'restart', node }))
    }
    for (const node of promised) part(node)
    later(durationMs, () => inject({ type: 'heal' }))
  })
}

/** How far a restarted node's wall clock is set back, in ms. */
const BEHIND_MS = 3_600_000

/**
 * Keeps a node down until it needs a snapshot, and transfers leadership to it as soon as the snapshot is installed. Its
 * wall clock is wrong meanwhile, so the snapshot is its only source of log time (H127). Sometimes it crashes during the
 * installation and restarts with its log and state only partly replaced (H55).
 */
export function installLate(
  { random, durationMs, inject, later }: FaultInjector,
  cluster: ObservableCluster,
  node: NodeId,
): void {
  if (cluster.leader?.id === node) return
  inject({ type: 'crash', node })
  later(durationMs, () => {
    inject({ type: 'wallClock', node, aheadMs: -BEHIND_MS })
    inject({ type: 'restart', node })
    cluster.onNext('installed', (to) => inject({ type: 'transfer', node: 'leader', to }))
    if (random.chance(0.4)) {
      cluster.onNext('installing', (victim) => {
        inject({ type: 'crash', node: victim, afterEffects: random.integer(0, MAX_EFFECTS_OF_INSTALL) })
        later([0, durationMs[0] / 4], () => inject({ type: 'restart', node: victim }))
      })
    }
    later(durationMs, () => inject({ type: 'wallClock', node, aheadMs: 0 }))
  })
}
