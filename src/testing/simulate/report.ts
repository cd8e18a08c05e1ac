// Options and report of a simulation of the user's own state machine. Everything is data, so that a property test can print it,
// keep it and run it again.
import type { NodeId } from '../../core/types.js'
import type { ApplyContext } from '../../interfaces/state-machine.js'
import type { Codec } from '../../interfaces/codec.js'
import type { ReadConsistency } from '../../node/options/call-options.js'
import type { LinearizabilityModel } from '../linearizability/model.js'
import type { Operation } from '../linearizability/operation.js'
import type { AnyStateMachine, CommandOf, ResultOf } from '../../interfaces/state-machine-types.js'
import type { ClusterShape, FaultPlan } from '../cluster/fault-plan.js'

/** What a client does. */
export type Action<Command, Query> =
  /**
   * With `session` the command runs exactly once, through a session of the client on that node. Without it, the outcome
   * may be unknown.
   */
  | { readonly type: 'propose'; readonly command: Command; readonly session?: boolean }
  | { readonly type: 'read'; readonly query: Query; readonly consistency?: ReadConsistency }

export interface WorkloadStep<Command, Query = never> {
  /** In simulated ms. */
  readonly atMs: number
  /** Which client does it. */
  readonly client: number
  /** `any` is a running node, chosen from the seed. The step is skipped if there is no such node. */
  readonly on: NodeId | 'leader' | 'any'
  /** What it does. */
  readonly action: Action<Command, Query>
}

/** Options of `simulate`. */
export interface SimulationOptions<SM extends AnyStateMachine, Query = never, Answer = never> {
  /** Creates a new state machine for each node and each restart. */
  stateMachine: () => SM
  /** Codec for the commands. @defaultValue msgpackCodec */
  codec?: Codec<CommandOf<NoInfer<SM>>> | undefined
  /** What the clients do. @defaultValue nothing */
  workload?: readonly WorkloadStep<CommandOf<NoInfer<SM>>, Query>[] | undefined
  /** Answers a `read` action from a node's state machine. */
  query?: ((stateMachine: NoInfer<SM>, query: Query) => Answer) | undefined
  /** What happens to the cluster. */
  faults?: FaultPlan | undefined
  /** @defaultValue three voters with the default options of a node */
  cluster?: ClusterShape | undefined
  /** Determines everything else, 0 to 2^64 - 1. The same seed gives the same `traceHash`. */
  seed: number | bigint
  /** Called on each node after each apply. Throw to report a violation. */
  invariant?: ((stateMachine: NoInfer<SM>, context: ApplyContext) => void) | undefined
  /**
   * Returns what must be equal wherever the same commands were applied, even after a restore.
   * @defaultValue the fields of the state machine, what `query` answers, and the bytes of a snapshot
   */
  digest?: ((stateMachine: NoInfer<SM>) => unknown) | undefined
  /** The model that proposals and linearizable reads must agree with; see `checkLinearizability`. */
  model?:
    | LinearizabilityModel<
        // eslint-disable-next-line @typescript-eslint/no-explicit-any -- only the model uses its state
        any,
        Action<CommandOf<NoInfer<SM>>, Query>,
        ResultOf<NoInfer<SM>> | Answer
      >
    | undefined
  /**
   * After the faults a random quorum is healed and must answer linearizable reads. Then its leader dies, all nodes are healed,
   * and all must answer too. @defaultValue true
   */
  liveness?: boolean | undefined
  /** Maximum number of events before the faults end. @defaultValue 1,000,000 */
  maxEvents?: number | undefined
  /**
   * After a failure, removes faults and steps as long as the same check fails, in at most 100 more runs (about a
   * second). The result is `SimulationFailure.script`. Turn it off in a fast-check property, which shrinks by itself.
   * @defaultValue true
   */
  shrink?: boolean | undefined
  /** Aborts the simulation. `simulate` rejects with the reason. */
  signal?: AbortSignal | undefined
}

/** What `simulate` resolves with. */
export interface SimulationReport<SM extends AnyStateMachine, Query = never, Answer = never> {
  /** Reproduces the run. */
  readonly seed: bigint
  /** How many events the run took. */
  readonly events: number
  /** How much virtual time passed, in ms. */
  readonly simulatedMs: number
  /** The same for the same options and seed, on every machine and Node version. */
  readonly traceHash: string
  /** How often things happened: faults, messages by type, roles. */
  readonly coverage: Readonly<Record<string, number>>
  /** What the clients did, and the responses they got, for `checkLinearizability`. */
  readonly history: readonly Operation<Action<CommandOf<SM>, Query>, ResultOf<SM> | Answer>[]
  /** Number of steps that are not in `history`, because their node was down or `maxEvents` was reached first. */
  readonly skippedSteps: number
  /**
   * What was tested after the run, on a separate cluster with the same commands: how many nodes restarted from a
   * snapshot, and how many received one from another node.
   */
  readonly restored: { readonly restarts: number; readonly installs: number }
  /** Describes what the run could not test or determine. Each item is also emitted once as a process warning. */
  readonly doubts: readonly string[]
  /** The state machines of the nodes that are up at the end, all applied up to the same index. */
  readonly stateMachines: ReadonlyMap<NodeId, SM>
}
