// Commands for `fc.commands` and `fc.asyncModelRun`: client calls and faults, checked against a user-supplied model.
import { checkFunction, checkGivenKeys, checkObject } from '../../base/option-checks.js'
import type { NodeId } from '../../core/types.js'
import type { AnyStateMachine, CommandOf, ResultOf } from '../../interfaces/state-machine-types.js'
import type { Fault } from '../cluster/fault-plan.js'
import type { SimulatedCluster } from '../simulate/simulated-cluster.js'
import { arbFaultKind } from './arb-fault.js'
import { checkNodes, DEFAULT_NODES } from '../base/constraints.js'
import { checkFaultTypes } from '../cluster/fault-checks.js'
import { type Arbitrary, type AsyncCommand, checkArbitrary, fastCheckFor } from '../base/fast-check.js'
import { cloneModel, ModelLedger } from './model-ledger.js'
import {
  AdvanceCommand,
  CompareCommand,
  type CommandWorld,
  FaultCommand,
  ProposeCommand,
  ReadCommand,
} from './raft-command.js'

/** Options of `raftCommands`. */
export interface RaftCommandsOptions<Command, Result, Model extends object, SM = AnyStateMachine<Command, Result>> {
  /** The cluster's state machine factory. It is never called: it only gives the callbacks their types. */
  stateMachine?: (() => SM) | undefined
  /** Creates the model of a run. It is never called: it only gives the callbacks their types. */
  model?: (() => Model) | undefined
  /** Generates the commands. */
  command: Arbitrary<Command>
  /**
   * Applies a command to the model as the state machine would, and returns the result. Must not change `command`. Not
   * called for a command that `beforePropose` or `validate` refuses. With `combine`, `version` is that of the command's part.
   * It gets no `timestamp`, so a model can't predict what expires.
   */
  apply(model: Model, command: Command, context: { readonly version: number }): Result
  /** Throws unless the state machine agrees with the model. Must not modify either. */
  check(model: Model, actual: SM): void
  /**
   * The fault types to inject; an empty list disables faults.
   * @defaultValue crash, restart, partition, heal, pause, link
   */
  faults?: readonly Fault['type'][] | undefined
  /** Nodes that faults, proposals and reads may target besides `leader`. @defaultValue n1, n2, n3 */
  nodes?: readonly NodeId[] | undefined
  /**
   * Returns a copy that shares nothing with the model.
   * @defaultValue structuredClone, which keeps Maps and Sets, but no private fields
   */
  clone?: ((model: Model) => Model) | undefined
}

const KEYS = ['command', 'apply', 'check', 'faults', 'nodes', 'clone', 'stateMachine', 'model']

const DEFAULT_FAULTS: readonly Fault['type'][] = ['crash', 'restart', 'partition', 'heal', 'pause', 'link']

/** Longest `advance`, in simulated ms. */
const LONGEST_ADVANCE_MS = 2_000

/**
 * Returns arbitraries for `fc.commands`: propose, read, compare, advance, and faults. A command fails if its result
 * differs from the model's, or if `check` rejects the state. The state is checked after a linearizable read, after
 * `compare`, and on disposal of the cluster, once all faults are healed and all nodes agree.
 *
 * A command with an unknown outcome, for example after a timeout, may already have been applied, may be applied later,
 * or never. Every possibility is kept, and later results must agree with one of them. The run's model object represents
 * the possibility in which no such command was applied. Once that is ruled out, the object no longer changes.
 *
 * @throws RaftError RAFT_INVALID_OPTION if an option is invalid, or fast-check is not installed
 */
export function raftCommands<SM extends AnyStateMachine, Model extends object>(
  options: RaftCommandsOptions<CommandOf<NoInfer<SM>>, ResultOf<NoInfer<SM>>, Model, SM> & { stateMachine: () => SM },
): Arbitrary<AsyncCommand<Model, SimulatedCluster<CommandOf<SM>, ResultOf<SM>>>>[]
/** Without `stateMachine`, the types follow from `command` and `apply`. */
export function raftCommands<Command, Result, Model extends object>(
  options: RaftCommandsOptions<Command, Result, Model>,
): Arbitrary<AsyncCommand<Model, SimulatedCluster<Command, Result>>>[]
export function raftCommands<Command, Result, Model extends object>(
  options: RaftCommandsOptions<Command, Result, Model>,
): Arbitrary<AsyncCommand<Model, SimulatedCluster<Command, Result>>>[] {
  const fc = fastCheckFor('raftCommands')
  checkObject('the argument of raftCommands', options, 'an object with command, apply, check')
  checkGivenKeys(options, KEYS, 'option of raftCommands')
  checkArbitrary('command', options.command)
  checkFunction('apply', options.apply, '(model, command) => result')
  checkFunction('check', options.check, '(model, stateMachine) => void, which throws')
  const nodes = checkNodes('nodes', options.nodes ?? DEFAULT_NODES)
  const types = checkFaultTypes('faults', options.faults ?? DEFAULT_FAULTS)
  const world = worldOf(options, fc.stringify)
  const on = fc.constantFrom<(NodeId | 'leader')[]>(...nodes, 'leader')
  const propose = fc
    .record({ command: options.command, on })
    .map((what) => new ProposeCommand<Command, Result, Model>(world, what))
  const ms = fc.integer({ min: 1, max: LONGEST_ADVANCE_MS })
  const fault = arbFaultKind(fc, { nodes, types })
  return [
    propose,
    propose,
    on.map((node) => new ReadCommand<Command, Result, Model>(world, { on: node })),
    ms.map((duration) => new AdvanceCommand<Command, Result, Model>(world, { ms: duration })),
    fc.constant(new CompareCommand<Command, Result, Model>(world)),
    ...(fault === null ? [] : [fault.map((kind) => new FaultCommand<Command, Result, Model>(world, { fault: kind }))]),
  ]
}

function worldOf<Command, Result, Model extends object>(
  options: RaftCommandsOptions<Command, Result, Model>,
  print: (value: unknown) => string,
): CommandWorld<Command, Result, Model> {
  const ledgers = new WeakMap<Model, ModelLedger<Command, Result, Model>>()
  const { clone = cloneModel } = options
  const apply: typeof options.apply = (model, command, context) => options.apply(model, command, context)
  return {
    print,
    check: (model, actual) => options.check(model, actual),
    ledgerOf: (model) =>
      ledgers.getOrInsertComputed(model, () => new ModelLedger<Command, Result, Model>(model, { apply, clone, print })),
  }
}
