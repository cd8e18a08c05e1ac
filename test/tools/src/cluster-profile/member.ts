// One incarnation of an application process: the production cluster layer on its node, plus tasks that take locks, lead
// roles, run jobs, use a queue, and write and watch the map. All of them end with the process, because a dead process
// receives no events.
import type { Engine } from '../../../../dist/cluster/engine/engine.js'
import { LocalCluster } from '../../../../dist/cluster/local-cluster.js'
import type { ClusterAnswer, ClusterCommand } from '../../../../dist/cluster/state/cluster-state.js'
import { QUEUES_VERSION } from '../../../../dist/cluster/state/versions.js'
import type { Grant } from '../../../../dist/cluster/types.js'
import { isRaftError, textOf } from '../../../../dist/base/errors.js'
import type { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import type { Incarnation } from '../../../../dist/testing/cluster/incarnation.js'
import type { Coverage } from '../../../../dist/testing/checkers/coverage.js'
import type { Invariants } from '../../../../dist/testing/checkers/invariants.js'
import type { Trace } from '../../../../dist/testing/trace/trace.js'
import type { Timeline } from '../../../../dist/testing/world/timeline.js'
import type { ExclusionChecker } from './exclusion-checker.js'
import type { LayerMachine } from './layer-machine.js'
import type { Follower, MapChecker } from './map-checker.js'
import { ORDER_MAP, type OrderChecker, writeSteps } from './order-checker.js'
import type { QueueChecker } from './queue-checker.js'
import { QueueUser } from './queue-user.js'
import { RoleUser } from './role-user.js'

export type LayerIncarnation = Incarnation<ClusterCommand, ClusterAnswer, LayerMachine>

/** State shared by all members of a run. */
export interface MemberWorld {
  readonly timeline: Timeline
  readonly trace: Trace
  readonly coverage: Coverage
  readonly invariants: Invariants
  readonly held: ExclusionChecker
  readonly map: MapChecker
  /** Null in runs without a queue. */
  readonly queue: QueueChecker | null
  /** The checker of call order; null in runs whose processes await each call. */
  readonly order: OrderChecker | null
  /** Whether there are also roles that move for balance, and tasks that stop their own role or never return. */
  readonly hasMovingRoles: boolean
  /** Kills a process and restarts it shortly afterwards. Null if something else controls when processes exit. */
  readonly replace: ((id: string) => void) | null
  readonly aliveMs: number
  /** Whether the fault phase has ended, after which tasks start no new work. */
  readonly isOver: () => boolean
}

interface MemberParts {
  readonly cluster: LocalCluster
  readonly random: SimulationRandom
  readonly follower: Follower
}

const LOCKS = ['a', 'b']
const JOBS = ['report', 'backup']
/** Fraction of the queue steps in which the process closes instead, as during a deployment. */
const CLOSE_RATIO = 0.05
const KEYS = ['k1', 'k2', 'k3', 'k4']

export class Member {
  readonly cluster: LocalCluster
  readonly #world: MemberWorld
  readonly #incarnation: LayerIncarnation
  readonly #random: SimulationRandom
  readonly #engine: Engine
  readonly #follower: Follower
  readonly #queueUser: QueueUser | null
  readonly #roleUser: RoleUser
  #restoredAt: number

  constructor(world: MemberWorld, ownIncarnation: LayerIncarnation, { cluster, random, follower }: MemberParts) {
    const { state, version } = ownIncarnation.stateMachine
    this.cluster = cluster
    this.#world = world
    this.#incarnation = ownIncarnation
    this.#random = random
    this.#follower = follower
    this.#engine = LocalCluster.engineOf(cluster, 'the simulator')
    // A node that has started already may have restored a snapshot.
    this.#restoredAt = state.logTime > 0 ? world.timeline.nowMs : Number.NEGATIVE_INFINITY
    state.events.on('restored', () => (this.#restoredAt = world.timeline.nowMs))
    this.#roleUser = new RoleUser({
      cluster,
      random,
      coverage: world.coverage,
      hasMovingRoles: world.hasMovingRoles,
      isOver: world.isOver,
      begins: (role, held) => this.#begins(`role ${role}`, held),
      work: () => this.#work(),
    })
    this.#queueUser = world.queue === null || version < QUEUES_VERSION ? null : this.#userOf(world.queue)
  }

  /** Starts the tasks. Call it after the node has started. */
  begin(): void {
    this.#engine.begin()
    void this.#follow()
    this.#roleUser.begin()
    void this.#repeat('lock', () => this.#lock())
    void this.#repeat('try', () => this.#tryLock())
    void this.#repeat('once', () => this.#once())
    void this.#repeat('map', () => this.#write())
    if (this.#world.order !== null) this.#writeSteps()
    const user = this.#queueUser
    if (user === null) return
    user.begin()
    void this.#repeat('queue', () => (this.#random.chance(CLOSE_RATIO) ? this.#close() : user.act()))
  }

  /** Acquires each lock once, and removes the queue's schedule. Rejects with the errors of `Lock.run`. */
  async takeEach(waitMs: number): Promise<void> {
    for (const lock of LOCKS) {
      await this.cluster.lock(lock).run({ waitMs }, (held) => this.#begins(`lock ${lock}`, held))
    }
    await this.#queueUser?.end()
  }

  /** Describes a role that no task holds, or a job that is still claimed; undefined if there is none. */
  get unavailable(): string | undefined {
    const { cluster } = this
    const { held } = this.#world
    const role = this.#roleUser.roles.find((name) => cluster.leaderOf(name) === null || !held.hasHolder(`role ${name}`))
    if (role !== undefined) return `the role ${role}, which runs nowhere`
    const job = JOBS.find((key) => cluster.runOf(key)?.outcome === 'running')
    return job === undefined ? undefined : `the job ${job}, whose claim does not end`
  }

  /** Repeats an action until the fault phase ends. A RaftError only fails that call; any other error is a violation. */
  async #repeat(what: string, act: () => Promise<void>): Promise<void> {
    const { aliveMs, coverage, invariants, isOver } = this.#world
    while (!isOver()) {
      await this.#pause(this.#random.between(0, 2 * aliveMs))
      try {
        await act()
        coverage.count(`layer.${what}.ok`)
      } catch (error) {
        if (!isRaftError(error)) invariants.fail('call-error', `${this.id}: ${what} rejected with ${textOf(error)}`)
        else coverage.count(`layer.${what}.${error.outcome}.${error.code}`)
        if (isRaftError(error, 'RAFT_STOPPED')) return
      }
    }
  }

  get id(): string {
    return this.#incarnation.node.id
  }

  async #lock(): Promise<void> {
    const lock = this.#random.pick(LOCKS)
    const waitMs = this.#world.aliveMs * this.#random.pick([0.3, 3, 30])
    await this.cluster.lock(lock).run({ waitMs }, async (held) => {
      this.#begins(`lock ${lock}`, held)
      await this.#work()
    })
  }

  async #tryLock(): Promise<void> {
    const lock = this.#random.pick(LOCKS)
    const held = await this.cluster.lock(lock).tryAcquire()
    if (held === null) return
    this.#begins(`lock ${lock}`, held)
    await this.#work()
    // An application needn't release a lock that was reported as lost.
    if (held.signal.aborted) this.#world.coverage.count('layer.try.abandoned')
    else await held.release()
  }

  async #once(): Promise<void> {
    const { aliveMs, timeline, held: checker, coverage } = this.#world
    const job = this.#random.integer(0, JOBS.length - 1)
    const forMs = Math.max(3_000, 4 * aliveMs) * (job + 1)
    const askedAt = timeline.nowMs
    const hasRun = await this.cluster.once(JOBS[job] as string, { forMs }, async (held) => {
      const given = this.#recordGrant(`job ${JOBS[job]}`, held)
      checker.beginsJob(given, { askedAt, forMs, aliveMs, restoredAt: this.#restoredAt })
      await this.#work()
      checker.ends(given)
    })
    if (!hasRun) coverage.count('layer.once.elsewhere')
  }

  async #write(): Promise<void> {
    const { map, aliveMs } = this.#world
    const random = this.#random
    const shared = this.cluster.map<number>(map.name)
    const key = random.pick(KEYS)
    const kind = random.integer(0, 5)
    if (kind === 0) await shared.delete(key)
    else if (kind === 1) await shared.update(key, (value = 0) => value + 1)
    else {
      const ends = [{}, { ttlMs: aliveMs * random.between(0.1, 2) }, { ephemeral: true }][kind % 3]
      await shared.set(key, random.integer(0, 9), ends)
    }
  }

  #writeSteps(): void {
    const key = `${this.id}.${this.#incarnation.number}`
    const map = this.cluster.map<number>(ORDER_MAP)
    const random = this.#random.fork('order')
    writeSteps({ engine: this.#engine, map, key, random, isOver: this.#world.isOver })
  }

  #userOf(checker: QueueChecker): QueueUser {
    const { held, isOver, replace } = this.#world
    return new QueueUser({
      engine: this.#engine,
      queue: this.cluster.queue(checker.name),
      checker,
      isOver,
      random: this.#random.fork('queue'),
      holds: (job) => {
        const given = this.#recordGrant(`queued ${job.id}`, job)
        held.begins(given)
        return () => held.ends(given)
      },
      work: () => this.#work(),
      kill: replace === null ? null : () => this.#replace(),
      mayStayUnavailable: replace === null,
    })
  }

  /** Closes without draining, so that some running jobs are returned to the queue. */
  async #close(): Promise<void> {
    if (this.#world.isOver() || this.#world.replace === null) return
    await this.#engine.close()
    this.#replace()
  }

  #replace(): void {
    const { timeline, replace } = this.#world
    timeline.after(0, () => this.#incarnation.gate.isDead || replace?.(this.id))
  }

  async #follow(): Promise<void> {
    const { map, invariants, coverage } = this.#world
    try {
      for await (const change of this.cluster.map(map.name).watch({ from: this.#follower.version })) {
        if (this.#incarnation.gate.isDead) return
        coverage.count(`layer.watch.${change.type}`)
        this.#follower.take(change)
      }
    } catch (error) {
      if (!isRaftError(error)) invariants.fail('call-error', `${this.id}: watch ended with ${textOf(error)}`)
    }
  }

  #begins(what: string, held: Grant): void {
    this.#world.held.begins(this.#recordGrant(what, held))
  }

  #recordGrant(what: string, { token, signal }: Grant) {
    const { timeline, trace, coverage } = this.#world
    const { gate } = this.#incarnation
    let isTold = signal.aborted
    if (!gate.isDead) {
      trace.record(timeline.nowMs, this.id, 'begins', { what, token })
      coverage.count(`layer.begins.${what.split(' ')[0]}`)
      signal.addEventListener('abort', () => {
        isTold = true
        if (gate.isDead) return
        trace.record(timeline.nowMs, this.id, 'aborted', { what, token })
        if (isRaftError(signal.reason, 'RAFT_TIMEOUT')) coverage.count('layer.leaseEnded')
      })
    }
    return { what, by: this.id, gate, token, signal, isTold: () => isTold }
  }

  /** Simulates work that ignores the abort signal, as some real tasks do. */
  #work(): Promise<void> {
    const { aliveMs, isOver } = this.#world
    return isOver()
      ? Promise.resolve()
      : this.#pause(this.#random.between(0, aliveMs * this.#random.pick([0.1, 0.5, 4])))
  }

  #pause(ms: number): Promise<void> {
    const { clock } = this.#incarnation
    return new Promise((resolve) => void clock.schedule(clock.now() + ms, resolve))
  }
}
