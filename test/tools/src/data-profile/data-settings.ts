// The settings of one run of the `data` profile, drawn from its seed. The faults are those of the `cluster` profile.
import type { StateLimits } from '../../../../dist/cluster/state/budgets.js'
import type { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import { drawLayer, type LayerSettings } from '../cluster-profile/layer-settings.js'
import { drawTinyLimits } from './tiny-limits.js'

type WorkloadName = 'bullmq' | 'queues' | 'rates' | 'tenants' | 'visitors'

export interface DataSettings extends LayerSettings {
  readonly workloads: readonly WorkloadName[]
  /**
   * The state version of the older release that the processes run until a rolling upgrade; undefined if they run the
   * current release from the start.
   */
  readonly oldVersion: number | undefined
  /** The option `limits` of the processes; null if they use the defaults. */
  readonly limits: Partial<StateLimits> | null
}

/**
 * The combinations of workloads that a run can draw. Most leave out some workloads, so that the remaining ones make
 * progress before the run reaches its maximum number of events.
 */
const MIXES: readonly (readonly WorkloadName[])[] = [
  ['bullmq'],
  ['bullmq'],
  ['queues'],
  ['queues', 'visitors'],
  ['rates', 'visitors'],
  ['rates', 'bullmq'],
  ['bullmq', 'queues', 'rates', 'visitors'],
]

export function drawData(random: SimulationRandom): DataSettings {
  const layer = drawLayer(random.fork('layer'))
  const mix = random.pick(MIXES)
  const workloads: readonly WorkloadName[] = random.fork('tenants').chance(0.4) ? [...mix, 'tenants'] : mix
  const recent = random.fork('recent').pick([4, 5])
  const oldVersion = random.pick([undefined, recent, workloads.includes('queues') ? 2 : 3, 3])
  return { ...layer, workloads, oldVersion, limits: random.chance(0.8) ? drawTinyLimits(random) : null }
}

/** Coverage buckets that a batch of runs of this profile must hit at least once. */
export const DATA_BUCKETS: readonly string[] = [
  'data.batched.bullmq',
  'data.batched.maps',
  'data.batched.queues',
  'data.batched.rates',
  'data.bullmq.add.RAFT_OVERLOADED',
  'data.bullmq.gone.drop',
  'data.bullmq.gone.evicted',
  'data.bullmq.gone.obliterate',
  'data.bullmq.gone.remove',
  'data.bullmq.gone.trimmed',
  'data.bullmq.gone.unschedule',
  'data.bullmq.gone.withLastChild',
  'data.bullmq.idOnly',
  'data.bullmq.run.declined',
  'data.bullmq.scheduled',
  'data.bullmq.stage.completed',
  'data.bullmq.stage.delayed',
  'data.bullmq.stage.failed',
  'data.bullmq.stage.prioritized',
  'data.bullmq.stage.waiting-children',
  'data.evicted.cache',
  'data.evicted.memory',
  'data.evicted.rateLimits',
  'data.evicted.sessions',
  'data.map.writtenAfterDrop',
  'data.queue.add.RAFT_OVERLOADED',
  'data.queue.gone.cancel',
  'data.queue.gone.deleteFailed',
  'data.queue.gone.evicted',
  'data.queue.idOnly',
  'data.queue.state.failed',
  'data.rates.blockedDuringFlood',
  'data.rates.denied',
  'data.rates.refunded',
  'data.refused.bullmqJobs',
  'data.refused.jobs',
  'data.refused.mapNames',
  'data.refused.maps',
  'data.refused.memory',
  'data.upgrade.1to4',
  'data.upgrade.1to6',
  'data.upgrade.2to6',
  'data.upgrade.3to6',
  'data.upgrade.4to6',
  'data.upgrade.5to6',
  'message.installSnapshot',
  'point.snapshot',
]
