// Tests what a short run has no time for, on real nodes: one restarts from its snapshot, and one that was away gets a
// snapshot from the leader. It uses a small separate cluster that applies the same commands, so the run itself, its
// trace and its report stay as they are.
import type { Codec } from '../../interfaces/codec.js'
import type { AnyStateMachine } from '../../interfaces/state-machine-types.js'
import { DEFAULTS } from '../../node/options/options.js'
import type { SimulationRandom } from '../base/prng.js'
import { Cluster } from '../cluster/cluster.js'
import type { ClusterShape } from '../cluster/fault-plan.js'
import type { SimulatedProcess } from '../cluster/simulated-process.js'
import { compareStates, type Finding, type TriedMachine } from '../states/find-fault.js'
import { Replica } from '../states/replica.js'

/** Maximum number of commands proposed. */
const MAX_COMMANDS = 100

/** Longest time that one of its steps may take, in simulated ms. */
const STEP_MS = 30_000

export interface Rehearsal extends Finding {
  /** Nodes that restarted from their own snapshot. */
  readonly restarts: number
  /** Nodes that got a snapshot from another one. */
  readonly installs: number
}

/** Election timeouts after which a leader no longer waits for any node. */
const ABSENCE_TIMEOUTS = 1.5

interface RehearsalOptions {
  readonly tried: TriedMachine
  readonly codec: Codec<unknown>
  /** Of the nodes. */
  readonly options: ClusterShape['options']
  readonly random: SimulationRandom
}

type Node = SimulatedProcess<unknown, unknown, AnyStateMachine>

export function rehearse(options: RehearsalOptions): Promise<Rehearsal> {
  return new RehearsedCluster(options).run()
}

class RehearsedCluster {
  readonly #cluster: Cluster<unknown, unknown, AnyStateMachine>
  readonly #tried: TriedMachine
  readonly #replicas = new WeakMap<AnyStateMachine, Replica>()
  readonly #electionTimeoutMs: number
  readonly #restored = new WeakSet<Replica>()

  constructor({ tried, codec, options, random }: RehearsalOptions) {
    this.#tried = tried
    this.#electionTimeoutMs = options.electionTimeoutMs ?? DEFAULTS.electionTimeoutMs
    const snapshot = { ...options.snapshot, trailingEntries: 0 }
    const shape = { voters: 1, learners: 1, options: { ...options, snapshot } }
    this.#cluster = new Cluster({ shape, codec, random, stateMachine: () => this.#create() })
  }

  async run(): Promise<Rehearsal> {
    const cluster = this.#cluster
    const [voter, learner] = cluster.processes
    if (voter === undefined || learner === undefined) return this.#ended()
    cluster.startAll()
    await cluster.untilFounded()
    learner.crash()
    const commands = this.#tried.log.slice(0, MAX_COMMANDS).map(({ decode }) => decode())
    await this.#settled(commands.map((command) => voter.current?.node.propose(command)))
    await this.#settled([voter.current?.node.takeSnapshot()])
    // A leader keeps its log for a node that it heard from recently.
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
    return { fault, doubts: [], restarts: Number(restarted !== null), installs: Number(installed !== null) }
  }

  async #compare(original: Replica, replica: Replica | null, when: string): Promise<string | null> {
    const difference = replica === null ? null : await compareStates(this.#tried, [original, replica])
    return difference === null ? null : `${when} its state differs: ${difference}`
  }

  /**
   * Excludes faults found by the comparison. Snapshots that contain their own timestamp may differ without a faulty
   * restore.
   */
  #ended(): Rehearsal {
    const { violation, violatedCheck } = this.#cluster.invariants
    const fault = violation === null || violatedCheck === 'same-states' ? null : `with snapshots, ${violation}`
    return { fault, doubts: [], restarts: 0, installs: 0 }
  }

  /** The user's state machine without `beforePropose`: these commands went through it already. */
  #create(): AnyStateMachine {
    const replica = new Replica(this.#tried.create())
    const { stateMachine } = replica
    const bare: AnyStateMachine = {
      version: stateMachine.version,
      apply: (command, context) => replica.applyIn(context, command),
      snapshot: (context) => stateMachine.snapshot(context),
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

  /** Null if it never began with a snapshot. */
  #restoredOf(node: Node): Replica | null {
    const replica = this.#replicaOf(node)
    return replica !== null && this.#restored.has(replica) ? replica : null
  }

  #hasAll({ isUp, current }: Node): boolean {
    const { lastIndex } = this.#cluster.invariants.committed
    return isUp && (current?.witness.state?.lastApplied ?? 0) >= lastIndex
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
