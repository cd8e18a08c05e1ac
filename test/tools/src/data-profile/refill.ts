// Checks that nothing stays taken: once the faults have ended and the application has released its data, the budgets are
// empty, and every name can be taken again.
import type { BudgetName } from '../../../../dist/cluster/state/budgets.js'
import type { MapRecord } from '../../../../dist/cluster/state/maps/records.js'
import { isInternalName } from '../../../../dist/cluster/state/reserved.js'
import type { NodeId } from '../../../../dist/core/types.js'
import { textOf } from '../../../../dist/base/errors.js'
import type { LayerCluster } from '../cluster-profile/recovery.js'
import type { DataMember } from './data-member.js'
import type { DataProcess } from './tasks.js'
import { EVENT_KEYS, FOREVER_MS, MAP_NAMES } from './tenants.js'

/** How often the data is released and taken again. A late call of the fault phase may spoil an attempt. */
const ATTEMPTS = 5
/** Time allowed for all attempts, in ms. */
const WITHIN_MS = 120_000
/** The budgets that must be empty. Done jobs aren't listed, because they are evicted whenever space is needed. */
// biome-ignore format: a list
const EMPTIED: readonly BudgetName[] = ['sessions', 'cache', 'keyv', 'legacy', 'mapNames', 'rateLimits', 'rateLimiters', 'jobs', 'bullmqJobs']
/** The share of `mapBytes` that is filled again. The rest is for the keys. */
const FILLED_RATIO = 0.8
/** More memory than the new maps and `once` keys take, in bytes. */
const REFILL_BYTES = 12_000

export async function expectRefill(cluster: LayerCluster, members: ReadonlyMap<NodeId, DataMember>): Promise<void> {
  const untilMs = cluster.nowMs + WITHIN_MS
  const progress = { isRunning: false, isDone: false, failures: 0, problem: 'no attempt ended' }
  const isOver = (): boolean => progress.isDone || progress.failures === ATTEMPTS || cluster.nowMs >= untilMs
  while (!isOver() && cluster.invariants.violation === null) {
    const member = members.get(cluster.leader?.id ?? '')
    if (member !== undefined && !progress.isRunning) {
      progress.isRunning = true
      void refill(member).then(
        () => (progress.isDone = true),
        (error: unknown) =>
          Object.assign(progress, { isRunning: false, failures: progress.failures + 1, problem: textOf(error) }),
      )
    }
    await cluster.run(cluster.nowMs + (member?.process.engine.aliveMs ?? 1_000))
  }
  if (progress.isDone || cluster.invariants.violation !== null) return
  cluster.invariants.fail('liveness', `released data is still taken: ${progress.problem}`)
}

async function refill(member: DataMember): Promise<void> {
  const { cluster, engine } = member.process
  await member.release()
  await releaseKeys(member.process)
  const usage = cluster.usage()
  const taken = EMPTIED.filter((name) => usage[name].items > 0 || usage[name].bytes > 0)
  if (taken.length > 0) throw new Error(`not empty: ${taken.join(', ')}`)
  // Under a tiny limit, the queues that still have workers and the requests for state versions can leave too little memory.
  const { parts, limits } = engine.state
  const requests = parts.orders.save().filter(({ key }) => isInternalName(key)).length
  const isEmpty = usage.maps.items === 0 && usage.once.items === requests
  if (isEmpty && usage.memory.bytes + REFILL_BYTES > limits.memoryBytes) return
  const value = 'x'.repeat((Math.min(limits.mapBytes, 2_048) * FILLED_RATIO) / MAP_NAMES)
  await Promise.all(Array.from({ length: MAP_NAMES }, (_, at) => cluster.map(`new ${at}`).set('k', value)))
  const ran = await Promise.all(EVENT_KEYS.map((key) => cluster.once(key, { forMs: FOREVER_MS }, () => {})))
  if (ran.includes(false)) throw new Error('a key of once is still taken')
}

/** Deletes the keys of all maps, rate limiters and `once` jobs. */
async function releaseKeys({ cluster, engine }: DataProcess): Promise<void> {
  const { maps, rates } = engine.state.parts
  const names = [...maps.save()].flatMap((record) => ('version' in record ? [(record as MapRecord).map] : []))
  const held = names.filter((name) => !isInternalName(name)).map((name) => cluster.map(name))
  await Promise.all([
    ...held.flatMap((map) => [...map].map(([key]) => map.delete(key))),
    ...rates.save().map(([name, key]) => engine.propose('rates', { type: 'reset', name, key })),
    cluster.deleteRuns({ olderThanMs: 0 }),
  ])
}
