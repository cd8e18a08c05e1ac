// One run of the profile `cluster`: processes with the shipped layer of locks, roles, jobs, maps and queues, harm to them, and then service again.
import type { NodeId } from '../../core/types.js'
import type { Internals } from '../../node/rules/internals.js'
import { SimulationRandom } from '../base/prng.js'
import { Cluster } from '../cluster/cluster.js'
import type { ClusterShape } from '../cluster/fault-plan.js'
import type { ProcessWrappers } from '../cluster/process-wrappers.js'
import { expectAgreement, stopAll } from '../liveness/conclusion.js'
import { healAll } from '../liveness/liveness.js'
import { Nemesis } from '../swarm/nemesis.js'
import { OldDiskHarm } from '../swarm/old-disk-harm.js'
import type { TraceWriter } from '../trace/trace-writer.js'
import { HeldJudge } from './held-judge.js'
import { HolderHarm } from './holder-harm.js'
import type { LayerBug } from './layer-bug.js'
import { type AppliedEntry, LayerMachine } from './layer-machine.js'
import { drawLayer, type LayerSettings } from './layer-settings.js'
import { Follower, MapJudge } from './map-judge.js'
import { type Life, Member, type MemberWorld } from './member.js'
import { OrderJudge } from './order-judge.js'
import { QueueJudge } from './queue-judge.js'
import { expectService, type LayerCluster, type RecoveryOptions } from './recovery.js'

/** Share of runs in which a process is killed at the end, and doesn't come back. */
const GONE_RATIO = 0.3
/** Share of runs with a queue. Its entries would crowd out the rest if all had one. */
const QUEUE_RATIO = 0.5

export interface LayerRunOptions {
  readonly bug?: LayerBug | undefined
  readonly internals?: Internals | undefined
  readonly wrappers?: ProcessWrappers | undefined
  readonly writerOf: (shape: ClusterShape) => TraceWriter | null
}

/** Runs one seed, and returns the cluster with what the judge found. */
export async function runLayer(seed: bigint, options: LayerRunOptions): Promise<LayerCluster> {
  const random = new SimulationRandom(seed)
  const settings = drawLayer(random.fork('layer'))
  const run = new LayerRun(settings, random, options)
  await run.harm()
  await run.recover()
  return run.cluster
}

class LayerRun {
  readonly cluster: LayerCluster
  readonly #settings: LayerSettings
  readonly #random: SimulationRandom
  readonly #world: MemberWorld
  readonly #order: OrderJudge
  readonly #members = new Map<NodeId, Member>()
  readonly #followers = new Map<NodeId, Follower>()
  #lastIndex = 0
  #isOver = false

  constructor(settings: LayerSettings, random: SimulationRandom, options: LayerRunOptions) {
    const { shape, aliveMs, links, disk } = settings
    this.#settings = settings
    this.#random = random
    this.cluster = new Cluster({
      shape,
      stateMachine: () => new LayerMachine((entry) => this.#onApplied(entry)),
      internals: options.internals,
      wrappers: options.wrappers,
      onLife: (life) => this.#onLife(life),
      random,
      traceWriter: options.writerOf(shape),
    })
    this.cluster.setLinks(links)
    this.cluster.setDisks(disk)
    const { timeline, trace, coverage, invariants, clockRates } = this.cluster
    this.#order = new OrderJudge(invariants)
    this.#world = {
      ...{ timeline, trace, coverage, invariants, aliveMs },
      held: new HeldJudge(timeline, invariants),
      map: new MapJudge('settings', invariants),
      queue: random.fork('queue').chance(QUEUE_RATIO) ? new QueueJudge(invariants, coverage) : null,
      replace: (node) => {
        this.cluster.inject({ type: 'crash', node })
        timeline.after(aliveMs / 10, () => this.cluster.inject({ type: 'restart', node }))
      },
      maxClockDriftRatio: clockRates.fastest / clockRates.slowest - 1,
      bug: options.bug,
      isOver: () => this.#isOver,
    }
  }

  async harm(): Promise<void> {
    const { cluster } = this
    const { shape, nemesis, durationMs, maxEvents } = this.#settings
    cluster.startAll()
    await cluster.untilFounded()
    const harm = new Nemesis(cluster, nemesis, this.#random.fork('nemesis'))
    const { held } = this.#world
    const { aliveMs } = this.#settings
    const toHolders = new HolderHarm({ cluster, held, aliveMs, random: this.#random.fork('holders') })
    const oldDisks = new OldDiskHarm(cluster, shape.options.electionTimeoutMs, this.#random.fork('old disks'))
    harm.begin()
    oldDisks.begin()
    if (this.#settings.hitsHolders) toHolders.begin()
    await cluster.run(cluster.nowMs + durationMs, () => cluster.eventCount >= maxEvents)
    harm.end()
    oldDisks.end()
    toHolders.end()
    this.#isOver = true
  }

  async recover(): Promise<void> {
    const { cluster } = this
    const { electionTimeoutMs } = this.#settings.shape.options
    const options: RecoveryOptions = {
      ...{ cluster, electionTimeoutMs, map: this.#world.map, aliveMs: this.#settings.aliveMs },
      memberOf: (id) => this.#members.get(id),
      followerOf: (id) => this.#followerOf(id),
    }
    healAll(cluster)
    await expectService(options, cluster.ids, 'all processes were healed')
    const random = this.#random.fork('gone')
    if (cluster.ids.length > 2 && random.chance(GONE_RATIO)) {
      const gone = random.pick(cluster.ids)
      cluster.inject({ type: 'crash', node: gone })
      await expectService(
        options,
        cluster.ids.filter((id) => id !== gone),
        `${gone} was killed`,
      )
      healAll(cluster)
    }
    await expectAgreement(cluster, { withinMs: 10 * electionTimeoutMs, query: (machine) => machine.digest() })
    await stopAll(cluster)
  }

  #onLife(life: Life): () => void {
    const { id } = life.node
    const random = this.#random.fork(`member ${id} ${life.number}`)
    const member = new Member(this.#world, life, { random, follower: this.#followerOf(id) })
    this.#members.set(id, member)
    return () => member.begin()
  }

  #followerOf(id: NodeId): Follower {
    const follower = this.#followers.get(id) ?? new Follower(id, this.#world.map)
    this.#followers.set(id, follower)
    return follower
  }

  /** Each entry is judged once, when the first node has applied it: others, and later lives, must come to the same. */
  #onApplied(entry: AppliedEntry): void {
    if (entry.index <= this.#lastIndex) return
    this.#lastIndex = entry.index
    this.#order.applied(entry)
    this.#world.held.applied(entry)
    this.#world.map.applied(entry)
    this.#world.queue?.applied(entry)
  }
}
