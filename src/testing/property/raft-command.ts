// The commands that `raftCommands` generates. Each prints as the call that it makes. A command finds the `ModelLedger`
// (the possible model states) of its run through the run's model object, so a repeated run starts with a fresh ledger.
import type { AsyncCommand } from '../base/fast-check.js'
import type { NodeId } from '../../core/types.js'
import { isRaftError } from '../../base/errors.js'
import type { FaultKind } from '../cluster/fault-plan.js'
import { simulationOf, skipRestoreTest, type LiveNode, type SimulatedCluster } from '../simulate/simulated-cluster.js'
import type { StateMachine } from '../../interfaces/state-machine.js'
import type { ModelLedger } from './model-ledger.js'
import { possibleVersions } from './possible-versions.js'

/** Deadline of each proposal and read, in simulated ms. */
const CALL_TIMEOUT_MS = 3_000

/** How long a command waits if no node is live, in simulated ms. */
const START_MS = 100

/** How long a healed cluster has to elect a leader before the final comparison, in simulated ms. */
const RECOVERY_MS = 5_000

type Real<Command, Result> = SimulatedCluster<Command, Result>

/** State shared by all commands from one `raftCommands` call. */
export interface CommandWorld<Command, Result, Model extends object> {
  readonly ledgerOf: (model: Model) => ModelLedger<Command, Result, Model>
  readonly check: (model: Model, actual: StateMachine<Command, Result>) => void
  readonly print: (value: unknown) => string
}

abstract class RaftCommand<Command, Result, Model extends object>
  implements AsyncCommand<Model, Real<Command, Result>>
{
  protected readonly world: CommandWorld<Command, Result, Model>
  readonly #text: string

  constructor(world: CommandWorld<Command, Result, Model>, text: string) {
    this.world = world
    this.#text = text
  }

  check(_model: Readonly<Model>): boolean {
    return true
  }

  /**
   * Runs the command. The first command of a run also arranges for all nodes to be compared with the model when the
   * cluster is disposed.
   */
  async run(model: Model, cluster: Real<Command, Result>): Promise<void> {
    const ledger = this.world.ledgerOf(model)
    if (!FINAL_CHECK_REGISTERED.has(cluster)) {
      FINAL_CHECK_REGISTERED.add(cluster)
      cluster.atEnd(async () => {
        if (ledger.hasFailed) return skipRestoreTest(cluster)
        await cluster.healAll()
        await cluster.advance(RECOVERY_MS)
        await compareAll(this.world, ledger, cluster)
      })
    }
    await this.carryOut(ledger, cluster)
  }

  protected abstract carryOut(
    ledger: ModelLedger<Command, Result, Model>,
    cluster: Real<Command, Result>,
  ): Promise<void>

  toString(): string {
    return this.#text
  }
}

/** Clusters for which the end-of-run comparison of nodes and model has already been scheduled. */
const FINAL_CHECK_REGISTERED = new WeakSet<object>()

export class ProposeCommand<Command, Result, Model extends object> extends RaftCommand<Command, Result, Model> {
  readonly #command: Command
  readonly #on: NodeId | 'leader'

  constructor(
    world: CommandWorld<Command, Result, Model>,
    { command, on }: { command: Command; on: NodeId | 'leader' },
  ) {
    super(world, `propose(${world.print(command)}) on ${on}`)
    this.#command = command
    this.#on = on
  }

  override check(model: Readonly<Model>): boolean {
    return this.world.ledgerOf(model).hasCapacity
  }

  protected async carryOut(ledger: ModelLedger<Command, Result, Model>, cluster: Real<Command, Result>): Promise<void> {
    const at = await serving(cluster, this.#on)
    if (at === null) return
    const simulation = simulationOf.get(cluster)
    const refusals = simulation?.process(at.id)?.current?.refusals
    const versions = simulation === undefined ? () => [1] : possibleVersions(simulation, at.id, this.#command)
    const proposed = cluster.settle(at.node.propose(this.#command, { timeoutMs: CALL_TIMEOUT_MS }))
    const outcome = await proposed.catch((error: unknown) => {
      // `beforePropose` may refuse a command with any error.
      if (refusals?.has(error) === true) return 'rejected'
      if (!isRaftError(error)) throw error
      return error.outcome
    })
    if (outcome === 'unknown') ledger.unknown(this.#command, versions)
    else if (outcome !== 'rejected') ledger.acknowledged(this.#command, outcome.result, versions())
    // If several model states are still possible, compare them with the nodes' states to rule out the wrong ones.
    if (ledger.candidateCount > 1) compareCaughtUp(this.world, ledger, cluster)
  }
}

export class ReadCommand<Command, Result, Model extends object> extends RaftCommand<Command, Result, Model> {
  readonly #on: NodeId | 'leader'

  constructor(world: CommandWorld<Command, Result, Model>, { on }: { on: NodeId | 'leader' }) {
    super(world, `read() on ${on}`)
    this.#on = on
  }

  protected async carryOut(ledger: ModelLedger<Command, Result, Model>, cluster: Real<Command, Result>): Promise<void> {
    const at = await serving(cluster, this.#on)
    if (at === null) return
    const look = (): void => {
      ledger.observed(`a linearizable read on ${at.id} was answered`, (model) => {
        this.world.check(model, at.stateMachine)
      })
    }
    try {
      await cluster.settle(at.node.read(look, { timeoutMs: CALL_TIMEOUT_MS }))
    } catch (error) {
      // Ignore a RaftError: a read that failed, for example without a quorum, says nothing about the state.
      if (!isRaftError(error)) throw error
    }
  }
}

/** Compares the state machines of all live nodes once they have applied everything. */
export class CompareCommand<Command, Result, Model extends object> extends RaftCommand<Command, Result, Model> {
  constructor(world: CommandWorld<Command, Result, Model>) {
    super(world, 'compare()')
  }

  protected carryOut(ledger: ModelLedger<Command, Result, Model>, cluster: Real<Command, Result>): Promise<void> {
    return compareAll(this.world, ledger, cluster)
  }
}

export class AdvanceCommand<Command, Result, Model extends object> extends RaftCommand<Command, Result, Model> {
  readonly #ms: number

  constructor(world: CommandWorld<Command, Result, Model>, { ms }: { ms: number }) {
    super(world, `advance(${ms})`)
    this.#ms = ms
  }

  protected carryOut(_ledger: ModelLedger<Command, Result, Model>, cluster: Real<Command, Result>): Promise<void> {
    return cluster.advance(this.#ms)
  }
}

export class FaultCommand<Command, Result, Model extends object> extends RaftCommand<Command, Result, Model> {
  readonly #fault: FaultKind

  constructor(world: CommandWorld<Command, Result, Model>, { fault }: { fault: FaultKind }) {
    super(world, `inject(${world.print(fault)})`)
    this.#fault = fault
  }

  protected carryOut(_ledger: ModelLedger<Command, Result, Model>, cluster: Real<Command, Result>): Promise<void> {
    return cluster.inject(this.#fault)
  }
}

/** Returns the named node if it is live, otherwise the first live node, or null if there is none. */
async function serving<Command, Result>(
  cluster: Real<Command, Result>,
  on: NodeId | 'leader',
): Promise<LiveNode<Command, Result, StateMachine<Command, Result>> | null> {
  if (cluster.live.length === 0) await cluster.advance(START_MS)
  const { live, leader } = cluster
  return live.find(({ id, node }) => (on === 'leader' ? node === leader : id === on)) ?? live[0] ?? null
}

async function compareAll<Command, Result, Model extends object>(
  world: CommandWorld<Command, Result, Model>,
  ledger: ModelLedger<Command, Result, Model>,
  cluster: Real<Command, Result>,
): Promise<void> {
  await cluster.settleAll()
  compareCaughtUp(world, ledger, cluster)
}

/** Compares the caught-up nodes with the model. Lagging nodes are skipped, because an older state isn't an error. */
function compareCaughtUp<Command, Result, Model extends object>(
  world: CommandWorld<Command, Result, Model>,
  ledger: ModelLedger<Command, Result, Model>,
  cluster: Real<Command, Result>,
): void {
  for (const { id, stateMachine, isCaughtUp } of cluster.live) {
    if (!isCaughtUp) continue
    ledger.observed(`${id} has applied all that is committed`, (model) => world.check(model, stateMachine))
  }
}
