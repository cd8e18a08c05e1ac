// Checks each write that is refused because a storage budget is full. From state version 4 on, the space used by
// sessions, caches and rate limits must not cause such a refusal, and one full queue must not block another.
import type { ClusterState } from '../../../../dist/cluster/state/cluster-state.js'
import { QUEUE_RESERVE } from '../../../../dist/cluster/state/queues/limits.js'
import { BUDGETS_VERSION, FEATURES } from '../../../../dist/cluster/state/versions.js'
import { isRefused } from '../../../../dist/cluster/state/bullmq/commands.js'
import type { MapCommand } from '../../../../dist/cluster/state/maps/commands.js'
import { ownBytesOf } from '../../../../dist/cluster/state/maps/entry.js'
import { MAP_LIMITS } from '../../../../dist/cluster/state/maps/limits.js'
import type { AppliedEntry } from '../cluster-profile/layer-machine.js'
import { type CheckerWorld, heldJobsOf } from './checker-world.js'

/** The maps of the session store and the Keyv stores, each with the state version that gives it a separate budget. */
const VISITORS_MAPS: ReadonlyMap<string, number> = new Map([
  ['sessions', BUDGETS_VERSION],
  ['cache', BUDGETS_VERSION],
  ['tokens', FEATURES.keyvBudget.version],
])

export class StarvationChecker {
  readonly #world: CheckerWorld
  /** The maps that have been written to. */
  readonly #maps = new Set<string>()
  /**
   * For each of `VISITORS_MAPS`, the map's version counter just before it got its budget. Entries written up to then may
   * be counted as the application's own data.
   */
  readonly #oldVersions = new Map<string, number>()

  constructor(world: CheckerWorld) {
    this.#world = world
  }

  /** Checks an entry whose write was refused. Called once for each entry, in log order. */
  applied(entry: AppliedEntry): void {
    const { command, answer, state } = entry
    const changes =
      command[0] === 'writes'
        ? command[2].changes
        : command[0] === 'maps' && command[2].type === 'set'
          ? [command[2]]
          : []
    for (const { map } of changes) this.#maps.add(map)
    for (const [map, version] of VISITORS_MAPS) {
      if (state.versionInForce < version) this.#oldVersions.set(map, state.parts.maps.table(map)?.version ?? 0)
    }
    if (state.versionInForce < BUDGETS_VERSION) return
    if (answer.type === 'mapsFull' || (command[0] === 'maps' && answer.type === 'full')) {
      if ('limit' in answer && !VISITORS_MAPS.has(changes[0]?.map ?? '')) {
        this.#expectOwnFault(entry, changes, answer.limit)
      }
    } else if (command[0] === 'queues' && command[2].type === 'add') {
      if ('limit' in answer && answer.limit === 'jobs') this.#expectNotShutOut(entry, 'jobs', command[2].queue)
    } else if (command[0] === 'bullmq' && command[2].type === 'add' && answer.type === 'bullmq') {
      const [job, other] = command[2].jobs
      const isFull = isRefused(answer.outcome) && answer.outcome.refused === 'jobs'
      if (isFull && job !== undefined && other === undefined) this.#expectNotShutOut(entry, 'bullmqJobs', job.queue)
    }
  }

  #expectOwnFault(entry: AppliedEntry, changes: readonly MapCommand[], limit: string): void {
    const { state, command } = entry
    const added = changes.flatMap((change) =>
      change.type === 'set' ? [{ ...change, valueBytes: change.value.length }] : [],
    )
    const own = [...this.#ownEntries(state), ...added]
    const bytes = own.reduce((sum, { key, valueBytes }) => sum + key.length + valueBytes, 0)
    const { maps, rates, ...others } = state.parts
    const heapBytes =
      own.reduce((sum, { key, valueBytes }) => sum + ownBytesOf(key, valueBytes), 0) +
      Object.values(others).reduce((sum, part) => sum + ('heapBytes' in part ? part.heapBytes : 0), 0)
    // Check the memory limit only for plain map writes, because the jobs in a `cluster.write` need memory too.
    const isInMemory = limit === 'memory' && command[0] === 'maps' && heapBytes <= state.limits.memoryBytes
    if (isInMemory || (limit === 'bytes' && bytes <= Math.min(state.limits.mapBytes, MAP_LIMITS.bytes))) {
      this.#fail(entry, `a write is refused for ${limit}, but the application's maps would hold only ${bytes} bytes`)
    }
  }

  #ownEntries({ parts }: ClusterState): { readonly key: string; readonly valueBytes: number }[] {
    return [...this.#maps].flatMap((map) => {
      const lastOwn = VISITORS_MAPS.has(map) ? (this.#oldVersions.get(map) ?? 0) : Number.POSITIVE_INFINITY
      return [...(parts.maps.table(map)?.entries.values() ?? [])].filter(({ version }) => version <= lastOwn)
    })
  }

  #expectNotShutOut(entry: AppliedEntry, kind: 'jobs' | 'bullmqJobs', queue: string): void {
    const held = heldJobsOf(entry.state, kind)
    const own = held.get(queue) ?? 0
    const limit = entry.state.limits.jobs
    const isReserveUnused = [...held.values()].reduce((sum, count) => sum + count, 0) <= limit
    if (kind === 'jobs' && isReserveUnused && own + 1 <= limit * QUEUE_RESERVE) {
      this.#fail(entry, `${queue} is refused a job, although it has only ${own} and the reserve is unused`)
    }
    if (own > 0 || held.size > 1) return
    this.#fail(entry, `the first job of ${queue} is refused, because ${[...held.keys()].join()} is full`)
  }

  #fail({ index }: AppliedEntry, problem: string): void {
    this.#world.invariants.fail('no-starvation', `at entry ${index} ${problem}`)
  }
}
