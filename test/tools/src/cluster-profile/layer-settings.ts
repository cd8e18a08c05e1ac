// The settings of one simulated run of the cluster layer, drawn from its seed. The heartbeat interval is close to the
// election timeout, so that leases expire in nearly every run.
import { NEWEST_VERSION } from '../../../../dist/cluster/state/versions.js'
import type { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import type { ClusterShape } from '../../../../dist/testing/cluster/fault-plan.js'
import type { DiskSpeed } from '../../../../dist/testing/disk/virtual-disk.js'
import type { NemesisKind, NemesisSettings } from '../swarm/nemesis-kinds.js'
import { HEALTHY_LINKS, type LinkFaults } from '../../../../dist/testing/world/link-faults.js'

export interface LayerSettings {
  readonly shape: ClusterShape & { readonly options: { readonly electionTimeoutMs: number } }
  readonly links: LinkFaults
  readonly disk: DiskSpeed
  readonly nemesis: NemesisSettings
  /** Whether faults also target the processes that hold locks, roles or jobs. */
  readonly hitsHolders: boolean
  /** How long a process may go without a heartbeat, in ms. */
  readonly aliveMs: number
  /** Duration of the fault phase, in ms, and its maximum number of events. */
  readonly durationMs: number
  readonly maxEvents: number
}

const MAX_EVENTS = 3_000

/** The fault mixes. None changes the membership, because locks, roles and jobs don't depend on it. */
const FAULT_MIXES: readonly (readonly NemesisKind[])[] = [
  ['isolateLeader', 'partition', 'cut'],
  ['isolateLeader', 'slewApart', 'slewApart', 'clockRate'],
  ['crash', 'crashLeader', 'snapshot'],
  ['crashLoop', 'crashNewLeader', 'crashAll', 'snapshot'],
  ['pause', 'pauseLeader', 'sleepingMinority'],
  ['clog', 'clog', 'reset', 'isolateLeader', 'slewApart'],
  ['deafLeader', 'bridge', 'ring', 'transfer'],
  ['wallClock', 'crashLeader', 'isolateLeader'],
  ['stop', 'crashAtEffect', 'failWrite', 'slowDisk', 'transfer'],
  ['crash', 'pause', 'partition', 'clog', 'clockRate', 'snapshot', 'stop', 'slowDisk'],
]

export function drawLayer(random: SimulationRandom): LayerSettings {
  const electionTimeoutMs = random.pick([150, 300, 600])
  const aliveMs = electionTimeoutMs * random.pick([2, 3, 5])
  const fastest = electionTimeoutMs / random.pick([300, 50, 15])
  const slowest = electionTimeoutMs / random.pick([200, 40, 10])
  const snapshot = { everyEntries: random.pick([5, 20, 60]), trailingEntries: random.pick([0, 5]) }
  const timings = {
    electionTimeoutMs,
    heartbeatIntervalMs: Math.floor(electionTimeoutMs / 3),
    storageStallMs: 2 * electionTimeoutMs,
  }
  const hitsHolders = random.chance(0.75)
  return {
    shape: {
      voters: random.pick([1, 2, 3, 3, 3, 3, 3, 3, 4, 5]),
      options: { ...timings, ...(random.chance(0.6) ? { snapshot } : {}) },
    },
    links: {
      ...HEALTHY_LINKS,
      latencyMs: [fastest / 10, fastest],
      lossRatio: random.pick([0, 0, 0.05]),
      duplicateRatio: random.pick([0, 0.2]),
      straggleRatio: random.pick([0, 0.05, 0.2]),
      straggleMs: aliveMs * random.pick([0.2, 0.6]),
      keepsOrder: random.chance(0.5),
    },
    disk: { readMs: [0.01, 0.1], writeMs: [slowest / 10, slowest] },
    nemesis: {
      kinds: hitsHolders ? random.pick([[], random.pick(FAULT_MIXES)]) : random.pick(FAULT_MIXES),
      intervalMs: [aliveMs / 2, 3 * aliveMs],
      durationMs: [aliveMs / 4, aliveMs * random.pick([1, 2.5])],
    },
    hitsHolders,
    aliveMs,
    durationMs: aliveMs * random.integer(8, 20),
    maxEvents: MAX_EVENTS,
  }
}

/** Coverage buckets that a batch of runs of this profile must hit at least once. */
export const LAYER_BUCKETS: readonly string[] = [
  'layer.begins.job',
  'layer.begins.lock',
  'layer.begins.queued',
  'layer.begins.role',
  'layer.leaseEnded',
  'layer.lock.rejected.RAFT_TIMEOUT',
  'layer.once.elsewhere',
  'layer.pausedPastLease',
  'layer.queue.done',
  'layer.queue.failed',
  'layer.queue.known',
  'layer.queue.putAside',
  'layer.queue.returned',
  'layer.queue.stalled',
  'layer.role.hung',
  'layer.role.rebalanced.version4',
  `layer.role.rebalanced.version${NEWEST_VERSION}`,
  'layer.role.stoppedItself',
  'layer.try.abandoned',
  'layer.watch.delete',
  'layer.watch.expire',
  'layer.watch.reset',
  'layer.watch.set',
  'message.installSnapshot',
  'point.snapshot',
]
