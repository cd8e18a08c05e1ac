// Makes a run keep application state on disk, and provides the state machines, commit thresholds, faults and checks for
// that.
import type { LogIndex, NodeId } from '../../../../dist/core/types.js'
import { DISK_RULES, type DiskRules } from '../../../../dist/node/rules/disk-rules.js'
import type { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import type { Cluster } from '../../../../dist/testing/cluster/cluster.js'
import type { MachineProcess } from '../../../../dist/testing/cluster/process-options.js'
import type { MachineHost } from '../../../../dist/testing/world/machine-host.js'
import type { ChainMachine, ChainState } from '../swarm/chain-machine.js'
import { ChainModel } from './chain-model.js'
import { DiskMachine, partNames } from './disk-machine.js'
import { type DiskSettings, drawDiskSettings } from './disk-settings.js'
import { checkSent, expectCheckpoints, LogForPeersChecker } from './snapshot-checks.js'
import { StateFaults } from './state-faults.js'
import { VirtualStates, VOLUME_BYTES } from './virtual-states.js'

type ChainCluster = Cluster<Uint8Array, ChainState, ChainMachine>

export class DiskRun {
  readonly settings: DiskSettings
  /**
   * Replacements for the library's thresholds, such as when to commit a state to disk, scaled down to suit a short run.
   */
  readonly rules: Partial<DiskRules>
  readonly #random: SimulationRandom
  readonly #model: ChainModel
  readonly #reportsSpace: boolean
  readonly #states = new Map<NodeId, VirtualStates>()
  #attached: { readonly cluster: ChainCluster; readonly faults: StateFaults } | null = null

  constructor(random: SimulationRandom, electionTimeoutMs: number, reportsSpace = false) {
    this.#reportsSpace = reportsSpace
    this.settings = drawDiskSettings(random.fork('settings'), electionTimeoutMs)
    const { commitIntervalMs, commitBytes, limitsLogForPeers } = this.settings
    this.#random = random
    this.#model = new ChainModel(partNames(this.settings))
    this.rules = {
      isCommitDue: ({ ms, bytes }) => ms >= commitIntervalMs || bytes >= commitBytes,
      awaitsCommit: ({ bytes }) => bytes >= commitBytes,
      bytesKeptForPeers: (snapshotBytes) =>
        limitsLogForPeers && this.faults.isActive ? 2 * snapshotBytes : DISK_RULES.bytesKeptForPeers(snapshotBytes),
    }
  }

  get faults(): StateFaults {
    return this.#run.faults
  }

  /**
   * Attaches the faults and checks to the cluster, which must have been created with this object's `rules`. Must be
   * called before any process starts.
   */
  attach(cluster: ChainCluster): void {
    const faults = new StateFaults(cluster, this.#states, this.settings, this.#random.fork('faults'))
    this.#attached = { cluster, faults }
    cluster.invariants.limitsLogForPeers = this.settings.limitsLogForPeers
    cluster.coverage.count('point.statesOnDisk')
    cluster.onSend = (from, message) => checkSent(cluster, from, message)
    const logForPeers = new LogForPeersChecker(cluster)
    cluster.onStep = (id, event, state) => {
      const states = this.#states.get(id)
      if (states === undefined) return
      states.points.core = state
      if (states.stored.size > 0) logForPeers.onStep(states, event, state)
    }
  }

  /** Creates the state machine for one start of a process. */
  machine(host: MachineHost, process: MachineProcess, makeChain: () => ChainMachine): ChainMachine {
    const { invariants } = this.#run.cluster
    const shared = { settings: this.settings, model: this.#model, invariants, states: this.#statesOf(process) }
    return new DiskMachine({ ...shared, gate: process.gate, host, makeChain }, makeChain().version)
  }

  /** Called when a node has started. */
  onStarted(id: NodeId): void {
    this.#states.get(id)?.onStarted()
  }

  /** Returns the state that a read at `index` must see. */
  stateAt(index: LogIndex): ChainState {
    return this.#model.stateAt(index)
  }

  /** Checks that every member replaces its full snapshot with a checkpoint. The cluster must be healed and idle. */
  expectCheckpoints(longestTimeoutMs: number): Promise<void> {
    return expectCheckpoints(this.#run.cluster, this.#states, longestTimeoutMs)
  }

  get #run(): { readonly cluster: ChainCluster; readonly faults: StateFaults } {
    if (this.#attached === null) throw new Error('the run has no cluster yet')
    return this.#attached
  }

  #statesOf(process: MachineProcess): VirtualStates {
    const known = this.#states.get(process.id)
    if (known !== undefined) return known
    const { timeline, invariants, coverage } = this.#run.cluster
    const states = new VirtualStates(process, {
      timeline,
      invariants,
      coverage,
      onMoment: (id, moment) => this.faults.onMoment(id, moment),
      staysBehind: () => this.faults.staysBehind(),
    })
    if (this.#reportsSpace) states.space = async () => ({ freeBytes: states.freeBytes, totalBytes: VOLUME_BYTES })
    this.#states.set(process.id, states)
    process.disk.states = states
    return states
  }
}
