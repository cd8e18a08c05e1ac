// The application that runs on the cluster layer in each simulated process, and the invariant checkers for its locks,
// roles, jobs, map and queue.
import type { LocalCluster } from '../../../../dist/cluster/local-cluster.js'
import type { NodeId } from '../../../../dist/core/types.js'
import type { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import { ExclusionChecker } from './exclusion-checker.js'
import type { AppliedEntry } from './layer-machine.js'
import { Follower, MapChecker } from './map-checker.js'
import { type LayerIncarnation, Member, type MemberWorld } from './member.js'
import { FairnessChecker } from './fairness-checker.js'
import { OrderChecker } from './order-checker.js'
import { QueueChecker } from './queue-checker.js'
import { expectService, type LayerCluster } from './recovery.js'

interface ApplicationOptions extends Pick<MemberWorld, 'aliveMs' | 'replace'> {
  readonly random: SimulationRandom
  readonly electionTimeoutMs: number
  readonly hasQueue: boolean
  /** Whether processes also make calls without awaiting them. @defaultValue false */
  readonly checksOrder?: boolean
  /** See `MemberWorld`. @defaultValue false */
  readonly hasMovingRoles?: boolean
}

export class Application {
  readonly world: MemberWorld
  readonly #cluster: LayerCluster
  readonly #options: ApplicationOptions
  readonly #fairness: FairnessChecker
  readonly #members = new Map<NodeId, Member>()
  readonly #followers = new Map<NodeId, Follower>()
  #lastPosition = 0
  #isOver = false

  constructor(cluster: LayerCluster, options: ApplicationOptions) {
    const { timeline, trace, coverage, invariants } = cluster
    const { aliveMs, replace, hasQueue } = options
    this.#cluster = cluster
    this.#options = options
    this.#fairness = new FairnessChecker(invariants)
    this.world = {
      timeline,
      trace,
      coverage,
      invariants,
      aliveMs,
      replace,
      held: new ExclusionChecker(timeline, invariants, coverage),
      map: new MapChecker('settings', invariants),
      queue: hasQueue ? new QueueChecker(invariants, coverage) : null,
      order: options.checksOrder === true ? new OrderChecker(invariants) : null,
      hasMovingRoles: options.hasMovingRoles === true,
      isOver: () => this.#isOver,
    }
  }

  /** Creates the application for one incarnation of a process. It is idle until `begin` is called. */
  add(incarnation: LayerIncarnation, cluster: LocalCluster): Member {
    const { id } = incarnation.node
    const random = this.#options.random.fork(`member ${id} ${incarnation.number}`)
    const member = new Member(this.world, incarnation, { cluster, random, follower: this.#followerOf(id) })
    this.#members.set(id, member)
    return member
  }

  /** No process starts new work after this. */
  end(): void {
    this.#isOver = true
  }

  expectService(ids: readonly NodeId[], when: string): Promise<void> {
    const { aliveMs, electionTimeoutMs } = this.#options
    const parts = { cluster: this.#cluster, map: this.world.map, aliveMs, electionTimeoutMs }
    const memberOf = (id: NodeId): Member | undefined => this.#members.get(id)
    return expectService({ ...parts, memberOf, followerOf: (id) => this.#followerOf(id) }, ids, when)
  }

  /**
   * Checks each entry once, when the first node applies it. Other nodes and later incarnations must get the same
   * result.
   */
  applied(entry: AppliedEntry): void {
    if (entry.position <= this.#lastPosition) return
    this.#lastPosition = entry.position
    this.#fairness.applied(entry)
    this.world.held.applied(entry)
    this.world.map.applied(entry)
    this.world.queue?.applied(entry)
    this.world.order?.applied(entry)
  }

  #followerOf(id: NodeId): Follower {
    const follower = this.#followers.get(id) ?? new Follower(id, this.world.map)
    this.#followers.set(id, follower)
    return follower
  }
}
