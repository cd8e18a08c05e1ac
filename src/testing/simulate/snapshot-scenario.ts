// Tests the snapshot paths that a short run doesn't reach, on real nodes: one node restarts from its snapshot, and one
// that was down receives a snapshot from the leader. It uses a small separate cluster that applies the same commands,
// so the main run, its trace and its report are unaffected.
import type { Codec } from '../../interfaces/codec.js'
import type { AnyStateMachine } from '../../interfaces/state-machine-types.js'
import { DEFAULTS } from '../../node/options/options.js'
import type { SimulationRandom } from '../base/prng.js'
import { Cluster } from '../cluster/cluster.js'
import type { ClusterShape } from '../cluster/fault-plan.js'
import type { SimulatedProcess } from '../cluster/simulated-process.js'
import { compareStates, type StateCheckResult, type MachineUnderTest } from '../states/find-fault.js'
import { Replica } from '../states/replica.js'

/** Maximum number of commands proposed. */
const MAX_COMMANDS = 100

/** Timeout of each step of the scenario, in simulated ms. */
const STEP_MS = 30_000

export interface SnapshotScenarioResult extends StateCheckResult {
  /** Number of nodes that restarted from their own snapshot. */
  readonly restarts: number
  /** Number of nodes that received a snapshot from another node. */
  readonly installs: number
}

/** Number of election timeouts after which a leader stops keeping log entries for an unreachable node. */
const ABSENCE_TIMEOUTS = 1.5

interface SnapshotScenarioOptions {
  readonly tried: MachineUnderTest
  readonly codec: Codec<unknown>
  /** The options of every node. */
  readonly options: ClusterShape['options']
  readonly random: SimulationRandom
}

type Node = SimulatedProcess<unknown, unknown, AnyStateMachine>

export function runSnapshotScenario(options: SnapshotScenarioOptions): Promise<SnapshotScenarioResult> {
  return new SnapshotScenario(options).run()
}

class SnapshotScenario {
  readonly #cluster: Cluster<unknown, unknown, AnyStateMachine>
  readonly #tried: MachineUnderTest
  readonly #replicas = new WeakMap<AnyStateMachine, Replica>()
  readonly #electionTimeoutMs: number
  readonly #restored = new WeakSet<Replica>()

  constructor({ tried, codec, options, random }: SnapshotScenarioOptions) {
    this.#tried = tried
    this.#electionTimeoutMs = options.electionTimeoutMs ?? DEFAULTS.electionTimeoutMs
    const snapshot = { ...options.snapshot, trailingEntries: 0 }
    const shape = { voters: 1, learners: 1, options: { ...options, snapshot } }
    this.#cluster = new Cluster({ shape, codec, random, stateMachine: () => this.#create() })
  }

  async run(): Promise<SnapshotScenarioResult> {
    const cluster = this.#cluster
    const [voter, learner] = cluster.processes
    if (voter === undefined || learner === undefined) return this.#ended()
    cluster.startAll()
    await cluster.untilBootstrapped()
    learner.crash()
    const commands = this.#tried.log.slice(0, MAX_COMMANDS).map(({ decode }) => decode())
    await this.#settled(commands.map((command) => voter.current?.node.propose(command)))
    await this.#settled([voter.current?.node.takeSnapshot()])
    // Wait until the leader compacts its log, which it delays while it has recently heard from the crashed learner.
    await cluster.run(cluster.nowMs + ABSENCE_TIMEOUTS * this.#electionTimeoutMs)
    const original = this.#replicaOf(voter)
    learner.start()
    await this.#until(() => this.#hasAll(learner))
    voter.crash()
    voter.start()
    await this.#until(() => this.#hasAll(voter))
    const ended = this.#ended()
    if (original === null || ended.fault !== null) return ended
    const [restarted, installed] = [this.#restoredOf(voter), this.#restoredOf(learner)]
    const fault =
      (await this.#compare(original, restarted, 'after a node restarted from its snapshot')) ??
      (await this.#compare(original, installed, 'after a node got a snapshot from another one'))
    return { fault, warnings: [], restarts: Number(restarted !== null), installs: Number(installed !== null) }
  }

  async #compare(original: Replica, replica: Replica | null, when: string): Promise<string | null> {
    const difference = replica === null ? null : await compareStates(this.#tried, [original, replica])
    return difference === null ? null : `${when} its state differs: ${difference}`
  }

  /**
   * Returns the scenario's result so far. Reports of differing snapshots (`same-states`) are ignored, because snapshots
   * that embed their creation time may differ even if `restore` is correct.
   */
  #ended(): SnapshotScenarioResult {
    const { violation, violatedCheck } = this.#cluster.invariants
    const fault = violation === null || violatedCheck === 'same-states' ? null : `with snapshots, ${violation}`
    return { fault, warnings: [], restarts: 0, installs: 0 }
  }

  /**
   * Creates the user's state machine without its `beforePropose` hook, because the replayed commands already went
   * through that hook in the main run.
   */
  #create(): AnyStateMachine {
    const replica = new Replica(this.#tried.create())
    const { stateMachine } = replica
    const bare: AnyStateMachine = {
      version: stateMachine.version,
      apply: (command, context) => replica.applyIn(context, command),
      snapshot: (context) => stateMachine.snapshot(context) as unknown,
      restore: (chunks, meta) => {
        this.#restored.add(replica)
        return stateMachine.restore(chunks, meta)
      },
    }
    this.#replicas.set(bare, replica)
    return bare
  }

  #replicaOf({ current }: Node): Replica | null {
    return current === null ? null : (this.#replicas.get(current.stateMachine) ?? null)
  }

  /** Returns the node's replica if it was restored from a snapshot, otherwise null. */
  #restoredOf(node: Node): Replica | null {
    const replica = this.#replicaOf(node)
    return replica !== null && this.#restored.has(replica) ? replica : null
  }

  #hasAll({ isUp, current }: Node): boolean {
    const { lastIndex } = this.#cluster.invariants.committed
    return isUp && (current?.observer.state?.lastApplied ?? 0) >= lastIndex
  }

  #until(isDone: () => boolean): Promise<void> {
    return this.#cluster.run(this.#cluster.nowMs + STEP_MS, isDone)
  }

  async #settled(promises: readonly (Promise<unknown> | undefined)[]): Promise<void> {
    let isSettled = false
    void Promise.allSettled(promises.map((promise) => promise ?? Promise.resolve())).then(() => {
      isSettled = true
    })
    await this.#until(() => isSettled)
  }
}
