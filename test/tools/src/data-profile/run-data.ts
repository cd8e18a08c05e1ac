// One run of the `data` profile: processes that use BullMQ, queues, rate limits, sessions and a cache within small
// budgets, a fault phase that may include a rolling upgrade, and then a recovery check.
import { ClusterBudgets } from '../../../../dist/cluster/budgets/cluster-budgets.js'
import { announceVersions } from '../../../../dist/cluster/engine/announce-versions.js'
import { LocalCluster } from '../../../../dist/cluster/local-cluster.js'
import { DEFAULT_LIMITS } from '../../../../dist/cluster/state/budgets.js'
import { MAP_LIMITS } from '../../../../dist/cluster/state/maps/limits.js'
import { BUDGETS_VERSION, NEWEST_VERSION } from '../../../../dist/cluster/state/versions.js'
import type { NodeId } from '../../../../dist/core/types.js'
import { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import { Cluster } from '../../../../dist/testing/cluster/cluster.js'
import { expectAgreement, stopAll } from '../../../../dist/testing/liveness/final-checks.js'
import { healAll } from '../../../../dist/testing/liveness/liveness.js'
import { SIMULATION_EPOCH_MS } from '../../../../dist/testing/world/virtual-clock.js'
import { createEngine } from '../cluster-profile/create-engine.js'
import { runFaultPhase } from '../cluster-profile/fault-phase.js'
import { LayerMachine } from '../cluster-profile/layer-machine.js'
import type { LayerIncarnation } from '../cluster-profile/member.js'
import type { LayerCluster } from '../cluster-profile/recovery.js'
import type { LayerRunOptions } from '../cluster-profile/run-layer.js'
import { DataCheckers } from './data-checkers.js'
import { DataMember } from './data-member.js'
import { type DataSettings, drawData } from './data-settings.js'
import { expectDrainedQueues } from './drain.js'
import { expectRefill } from './refill.js'
import type { DataProcess } from './tasks.js'
import { MAP_NAMES } from './tenants.js'
import { drawTinyLimits } from './tiny-limits.js'

/**
 * Fraction of process starts that use different limits from the other processes, so that the cluster's limits rise and
 * fall during a run.
 */
const OTHER_LIMITS_RATIO = 0.2

/** Runs one seed, and returns the cluster with the checkers' findings. Runs in one thread must not overlap. */
export async function runData(seed: bigint, options: LayerRunOptions): Promise<LayerCluster> {
  const random = new SimulationRandom(seed)
  const run = new DataRun(drawData(random.fork('data')), random, options)
  // The BullMQ backend and the session store read `Date.now()`, as the libraries that call them do.
  const { now } = Date
  Date.now = () => SIMULATION_EPOCH_MS + Math.floor(run.cluster.nowMs)
  const { maps } = MAP_LIMITS
  Object.assign(MAP_LIMITS, { maps: MAP_NAMES })
  try {
    await run.injectFaults()
    await run.recover()
  } finally {
    Date.now = now
    Object.assign(MAP_LIMITS, { maps })
  }
  return run.cluster
}

class DataRun {
  readonly cluster: LayerCluster
  readonly #settings: DataSettings
  readonly #random: SimulationRandom
  readonly #options: LayerRunOptions
  readonly #checkers: DataCheckers
  readonly #members = new Map<NodeId, DataMember>()
  /** Whether processes start with the older release. */
  #startsOld: boolean
  #isOver = false

  constructor(settings: DataSettings, random: SimulationRandom, options: LayerRunOptions) {
    const { shape, links, disk, oldVersion } = settings
    this.#settings = settings
    this.#random = random
    this.#options = options
    this.#startsOld = oldVersion !== undefined
    this.cluster = new Cluster({
      shape,
      random,
      internals: options.internals,
      wrappers: options.wrappers,
      stateMachine: () =>
        new LayerMachine((entry) => this.#checkers.applied(entry), this.#startsOld ? oldVersion : undefined),
      onIncarnation: (incarnation) => this.#onIncarnation(incarnation),
      traceWriter: options.writerOf(shape),
    })
    this.cluster.setLinks(links)
    this.cluster.setDisks(disk)
    this.#checkers = new DataCheckers(this.cluster)
  }

  async injectFaults(): Promise<void> {
    const members = this.#members
    const held = {
      get holders(): NodeId[] {
        return [...members].flatMap(([id, { isBusy }]) => (isBusy ? [id] : []))
      },
    }
    const onBootstrapped = (): void => this.#scheduleUpgrade()
    await runFaultPhase(this.cluster, { settings: this.#settings, random: this.#random, held, onBootstrapped })
    this.#isOver = true
  }

  async recover(): Promise<void> {
    const { cluster } = this
    const { aliveMs, shape } = this.#settings
    const { electionTimeoutMs } = shape.options
    this.#startsOld = false
    for (const id of cluster.ids) this.#upgrade(id)
    healAll(cluster)
    await expectDrainedQueues({ cluster, members: this.#members, aliveMs, electionTimeoutMs })
    await expectRefill(cluster, this.#members)
    await expectAgreement(cluster, { withinMs: 10 * electionTimeoutMs, query: (machine) => machine.digest() })
    await stopAll(cluster)
  }

  /** Schedules a rolling upgrade to the current release, late enough for the older release to have stored some data. */
  #scheduleUpgrade(): void {
    const { cluster } = this
    const { aliveMs } = this.#settings
    const random = this.#random.fork('upgrade')
    let delayMs = aliveMs * random.between(1, 3)
    for (const id of this.#startsOld ? random.shuffle(cluster.ids) : []) {
      delayMs += aliveMs * random.between(0, 0.5)
      cluster.timeline.after(delayMs, () => {
        this.#startsOld = false
        this.#upgrade(id)
      })
    }
  }

  #upgrade(node: NodeId): void {
    const { version = NEWEST_VERSION } = this.cluster.process(node)?.current?.stateMachine ?? {}
    if (version >= NEWEST_VERSION) return
    this.cluster.inject({ type: 'crash', node })
    this.cluster.inject({ type: 'restart', node })
  }

  #announceLimits({ engine, random }: DataProcess): void {
    const { limits } = this.#settings
    const own = limits !== null && random.chance(OTHER_LIMITS_RATIO) ? drawTinyLimits(random) : limits
    const options = { limits: { ...DEFAULT_LIMITS, ...own }, isGiven: own !== null, isDiskless: false }
    ClusterBudgets.of(engine).begin({ ...options, wrap: (command) => command })
  }

  #onIncarnation(incarnation: LayerIncarnation): () => void {
    const { node, stateMachine, number } = incarnation
    const engine = createEngine(this.cluster, incarnation, { aliveMs: this.#settings.aliveMs, bug: this.#options.bug })
    const process = {
      world: this.cluster,
      engine,
      cluster: new LocalCluster(engine),
      checkers: this.#checkers,
      random: this.#random.fork(`member ${node.id} ${number}`),
      isOver: () => this.#isOver,
    }
    return () => {
      announceVersions(node, stateMachine.state, { cluster: stateMachine })
      if (stateMachine.version >= BUDGETS_VERSION) this.#announceLimits(process)
      engine.begin()
      this.#members.set(node.id, new DataMember(process, this.#settings, stateMachine.version))
    }
  }
}
