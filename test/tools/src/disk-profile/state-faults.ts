// Injects faults into the states on disk, in addition to the general fault injector (nemesis), and acts as the operator
// who restarts or repairs a node afterwards. These faults are drawn from the seed even when the run follows a fault
// script, so they bypass `inject` and aren't recorded by it.
import type { NodeId } from '../../../../dist/core/types.js'
import { CHUNK_TIMEOUT_MS } from '../../../../dist/node/snapshots/snapshotter.js'
import type { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import type { Cluster } from '../../../../dist/testing/cluster/cluster.js'
import type { ChainMachine, ChainState } from '../swarm/chain-machine.js'
import { checkBackup } from './snapshot-checks.js'
import { type DiskSettings, MOMENTS, type Moment, type StateFault } from './disk-settings.js'
import { NO_STATES, type StoredStates } from './stored-states.js'
import { DAMAGE_PLACES, type VirtualStates, VOLUME_BYTES } from './virtual-states.js'

type ChainCluster = Cluster<Uint8Array, ChainState, ChainMachine>
type Process = ChainCluster['processes'][number]

/** A delay that is long enough to end the current event, and too short for any disk operation, in ms. */
const INSTANT_MS = 0.001
/**
 * Of the wipes and rollbacks of a log, the fraction that leave the states on disk unchanged. Applies only to runs with
 * the `swap` fault.
 */
const LEFT_BEHIND_RATIO = 0.4
/** Free shares of a volume: plenty, near the reserve, inside it, and too little for entries or even a small backup. */
const FREE_SHARES = [1, 1, 1, 0.22, 0.15, 0]

export class StateFaults {
  readonly #cluster: ChainCluster
  readonly #states: ReadonlyMap<NodeId, VirtualStates>
  readonly #settings: DiskSettings
  readonly #random: SimulationRandom
  /** The pending crash triggers: the next node that reaches one of these moments crashes. */
  readonly #armed = new Set<Moment>()
  /** An earlier version of each node's states. */
  readonly #copies = new Map<NodeId, StoredStates>()
  #isActive = false

  constructor(
    cluster: ChainCluster,
    states: ReadonlyMap<NodeId, VirtualStates>,
    settings: DiskSettings,
    random: SimulationRandom,
  ) {
    this.#cluster = cluster
    this.#states = states
    this.#settings = settings
    this.#random = random
  }

  get isActive(): boolean {
    return this.#isActive
  }

  begin(): void {
    this.#isActive = true
    for (const states of this.#states.values()) states.commitWrites = this.#settings.commitWrites
    this.#plan()
  }

  /** Ends the faults, and repairs the states on disk so that every node can start. */
  end(): void {
    this.#isActive = false
    for (const [id, states] of this.#states) {
      if (states.isUnusable || states.hasFailed) this.#cluster.process(id)?.crash()
      states.repair()
      states.freeBytes = VOLUME_BYTES
    }
  }

  onMoment(id: NodeId, moment: Moment): void {
    if (!this.#armed.delete(moment)) return
    const process = this.#cluster.process(id)
    if (process === null) return
    // Writing a snapshot takes several disk writes, and a crash may hit any of them.
    const writes = moment === 'snapshotBegun' ? this.#random.between(0, 6) : 0
    this.#later(INSTANT_MS + writes * process.disk.speed.writeMs[1], () => this.#crash(process, 0.5))
  }

  staysBehind(): boolean {
    return this.#isActive && this.#settings.faults.includes('swap') && this.#random.chance(LEFT_BEHIND_RATIO)
  }

  #plan(): void {
    const { faults, intervalMs } = this.#settings
    this.#later(this.#random.between(...intervalMs), () => {
      for (const process of this.#cluster.processes) this.#operate(process)
      if (faults.length > 0) this.#strike(this.#random.pick(faults), this.#random.pick(this.#cluster.processes))
      this.#changeSpace()
      this.#plan()
    })
  }

  #changeSpace(): void {
    const reporting = [...this.#states.values()].filter(({ space }) => space !== undefined)
    if (reporting.length === 0) return
    this.#cluster.coverage.count('fault.state.space')
    this.#random.pick(reporting).freeBytes = VOLUME_BYTES * this.#random.pick(FREE_SHARES)
  }

  /**
   * Restarts a node that stopped because of a fault in its states on disk. The states are repaired only after the node
   * has refused to start with them.
   */
  #operate(process: Process): void {
    const states = this.#states.get(process.id)
    if (states === undefined) return
    if (this.#random.chance(0.3) && !states.isUnusable) this.#copies.set(process.id, states.stored)
    if (!states.isUnusable && !states.hasFailed) return
    if (process.state === 'failed' || states.wasRefused) process.crash()
    if (states.wasRefused) states.repair()
    process.start()
  }

  #strike(fault: StateFault, process: Process): void {
    const random = this.#random
    const states = this.#states.get(process.id)
    if (states === undefined) return
    this.#cluster.coverage.count(`fault.state.${fault}`)
    switch (fault) {
      case 'crash':
        return void this.#armed.add(random.pick(MOMENTS))
      case 'lag':
        // Keep the node down for so long that it needs a snapshot.
        return this.#crash(process, 4)
      case 'backup':
        return checkBackup(this.#cluster, process, 4 * this.#settings.unitMs)
      case 'fail':
        states.nextCommit = 'fails'
        return
      case 'hang':
        states.nextCommit = random.between(0, random.pick([3 * this.#settings.unitMs, 2 * CHUNK_TIMEOUT_MS]))
        return
      case 'damage':
        states.damagedFor = random.pick(DAMAGE_PLACES)
        return
      case 'swap':
        this.#crash(process, 0.5)
        // Swap the states after the current simulator event, because a snapshot that the crash interrupted may still
        // reach the disk until then.
        return this.#later(INSTANT_MS, () => this.#swap(process, states))
    }
  }

  /** Gives a stopped node states on disk that don't match its log. */
  #swap({ id, state, disk }: Process, states: VirtualStates): void {
    if (state !== 'down' || disk.isRotten || states.stored.size === 0) return
    const random = this.#random
    const mistake = random.pick(['older', 'wiped', 'foreign', 'lostCommit'] as const)
    const name = random.pick([...states.stored.keys()])
    const other = random.pick([...this.#states.values()]).stored
    const source = { older: this.#copies.get(id), wiped: NO_STATES, foreign: other, lostCommit: states.stored }[mistake]
    let stored = source?.get(name)
    if (stored !== undefined && mistake === 'lostCommit') {
      const { commits } = stored
      stored = { ...stored, commits: commits.filter((_, at) => at !== commits.length - 2) }
    }
    if (stored === states.stored.get(name) || (stored === undefined && mistake !== 'wiped')) return
    const wrong = new Map(states.stored)
    if (stored === undefined) wrong.delete(name)
    else wrong.set(name, stored)
    states.swap(wrong, mistake)
  }

  /** Crashes a node, and restarts it within `timeouts` election timeouts. */
  #crash(process: Process, timeouts: number): void {
    process.crash()
    this.#later(2 * INSTANT_MS + this.#random.between(0, timeouts * this.#settings.unitMs), () => process.start())
  }

  #later(delayMs: number, act: () => void): void {
    this.#cluster.timeline.after(delayMs, () => {
      if (this.#isActive) act()
    })
  }
}
