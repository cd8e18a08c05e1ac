// Tests the snapshot paths that a short run doesn't reach, on real nodes: one node restarts from its snapshot, and one
// that was down receives a snapshot from the leader. It uses a small separate cluster that applies the same commands,
// so the main run, its trace and its report are unaffected.
import type { Codec } from '../../interfaces/codec.js'
import type { AnyStateMachine } from '../../interfaces/state-machine-types.js'
import { DEFAULTS } from '../../node/options/options.js'
import { ignore } from '../../base/promises.js'
import type { SimulationRandom } from '../base/prng.js'
import { Cluster } from '../cluster/cluster.js'
import type { ClusterShape } from '../cluster/fault-plan.js'
import type { SimulatedProcess } from '../cluster/simulated-process.js'
import { compareStates, type StateCheckResult, type MachineUnderTest } from '../states/find-fault.js'
import { Replica } from '../states/replica.js'
import { batchIn, layersOf } from '../states/transactions.js'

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

export async function runSnapshotScenario(options: SnapshotScenarioOptions): Promise<SnapshotScenarioResult> {
  const scenario = new SnapshotScenario(options)
  return await scenario.run().finally(() => scenario.cluster.release())
}

class SnapshotScenario {
  readonly cluster: Cluster<unknown, unknown, AnyStateMachine>
  readonly #tried: MachineUnderTest
  readonly #replicas = new WeakMap<AnyStateMachine, Replica>()
  readonly #electionTimeoutMs: number
  readonly #restored = new WeakSet<Replica>()

  constructor({ tried, codec, options, random }: SnapshotScenarioOptions) {
    this.#tried = tried
    this.#electionTimeoutMs = options.electionTimeoutMs ?? DEFAULTS.electionTimeoutMs
    const snapshot = { ...options.snapshot, trailingEntries: 0 }
    const maxVersion = tried.log[0]?.context.version ?? 1
    const shape = { voters: 1, learners: 2, options: { ...options, snapshot, maxVersion } }
    // `run` compares by the user's digest, so different bytes must not end the scenario before that.
    const digest = tried.digest && ignore
    this.cluster = new Cluster({ shape, codec, random, digest, stateMachine: () => this.#create() })
  }

  /** The voter keeps running as the original, because a custom `disk` can't be read after a crash. */
  async run(): Promise<SnapshotScenarioResult> {
    const { cluster } = this
    const [voter, restarting, lagging] = cluster.processes as readonly [Node, Node, Node]
    cluster.startAll()
    await cluster.untilBootstrapped()
    await this.#proposeAll(voter, lagging)
    await this.#until(() => this.#hasAll(restarting))
    await this.#settled([voter, restarting].map(({ current }) => current?.node.takeSnapshot()))
    restarting.crash()
    restarting.start()
    // Wait until the leader compacts its log, which it delays while it has recently heard from the crashed learner.
    await cluster.run(cluster.nowMs + ABSENCE_TIMEOUTS * this.#electionTimeoutMs)
    lagging.start()
    await this.#until(() => cluster.processes.every((node) => this.#hasAll(node) && node.states.isCommitted))
    const original = this.#replicaOf(voter)
    const ended = this.#ended()
    if (original === null || ended.fault !== null) return ended
    // A state on disk restarts from its last commit, without a call of `restore`.
    const restarted = restarting.disk.snapshots.latestIndex > 0 ? this.#replicaOf(restarting) : null
    const installed = this.#restoredOf(lagging)
    const fault =
      (await this.#compare(original, restarted, 'after a node restarted from its snapshot')) ??
      (await this.#compare(original, installed, 'after a node got a snapshot from another one'))
    return { fault, warnings: [], restarts: Number(restarted !== null), installs: Number(installed !== null) }
  }

  /**
   * Proposes each command under the state machine version that the main run applied it with. `lagging` misses only the
   * commands of the last version, because an upgrade needs every member.
   */
  async #proposeAll(voter: Node, lagging: Node): Promise<void> {
    const { cluster } = this
    const log = this.#tried.log.slice(0, MAX_COMMANDS)
    const versions = [...new Set(log.map(({ context }) => context.version ?? 1))]
    for (const version of versions) {
      cluster.upgrade(version)
      await this.#until(() => cluster.versionAt(cluster.invariants.committed.lastIndex) >= version)
      // Commands queued behind an unacknowledged entry could still be sent later, and make the snapshot unnecessary.
      const { lastIndex } = cluster.invariants.committed
      await this.#until(() => voter.current?.node.status().peers.every((peer) => peer.matchIndex >= lastIndex) ?? true)
      if (version === versions.at(-1)) lagging.crash()
      const commands = log.filter(({ context }) => (context.version ?? 1) === version)
      await this.#settled(commands.map(({ decode }) => voter.current?.node.propose(decode())))
    }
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
    const { violation, violatedCheck } = this.cluster.invariants
    const fault = violation === null || violatedCheck === 'same-states' ? null : `with snapshots, ${violation}`
    return { fault, warnings: [], restarts: 0, installs: 0 }
  }

  /** Creates the user's state machine without `beforePropose`, which the commands passed in the main run. */
  #create(): AnyStateMachine {
    const replica = new Replica(this.#tried.create())
    const { stateMachine } = replica
    const hasTransactions = layersOf(stateMachine).length > 0
    const bare: AnyStateMachine = {
      version: stateMachine.version,
      disk: stateMachine.disk,
      concurrentSnapshots: stateMachine.concurrentSnapshots,
      apply: (command, context) => {
        // A batch is void in any term but its own.
        const batch = hasTransactions ? batchIn(command) : null
        return replica.applyIn(batch === null ? context : { ...context, term: batch.term }, command)
      },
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
    const { lastIndex } = this.cluster.invariants.committed
    return isUp && (current?.observer.state?.lastApplied ?? 0) >= lastIndex
  }

  #until(isDone: () => boolean): Promise<void> {
    return this.cluster.run(this.cluster.nowMs + STEP_MS, isDone)
  }

  async #settled(promises: readonly (Promise<unknown> | undefined)[]): Promise<void> {
    let isSettled = false
    void Promise.allSettled(promises.map((promise) => promise ?? Promise.resolve())).then(() => {
      isSettled = true
    })
    await this.#until(() => isSettled)
  }
}
