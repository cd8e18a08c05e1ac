// The types of `cluster.state`, derived from the `states` option.
import type { AnyStateMachine, CommandOf, ResultOf } from '../interfaces/state-machine-types.js'
import type { CallOptions } from '../node/options/call-options.js'
import type { StateMachineParts } from '../state-machines/part-types.js'
import type { Cluster, ClusterPart } from './types.js'

/** A cluster that was opened with these `states`. */
export interface ClusterWith<States extends StateMachineParts> extends Cluster {
  /** Returns a state machine from the `states` option, with the types that the caller states or expects. */
  state<Command, Result>(name: unknown extends Command & Result ? never : string): ClusterPart<Command, Result>
  /** Returns a state machine from the `states` option, with its own types. Each proposed command is applied only once. */
  state<Name extends keyof States & string>(name: Name): ClusterPartOf<States[Name]>
  /** Returns a state machine from the `states` option, whose name is known only at run time. */
  state<Command, Result>(name: string): ClusterPart<Command, Result>
}

/** A `ClusterPart` with the types of its state machine. */
export interface ClusterPartOf<Machine extends AnyStateMachine>
  extends ClusterPart<CommandOf<Machine>, ResultOf<Machine>> {
  /** Resolves with the command's result, as `ClusterPart.propose` does. */
  propose(command: CommandOf<Machine>, options?: CallOptions): Promise<ResultOf<Machine>>
  /** Also takes a command of a wider type, such as `unknown`. */
  propose<const Given>(
    command: Given & ([Extract<CommandOf<Machine>, Given>] extends [never] ? never : unknown),
    options?: CallOptions,
  ): Promise<ResultOf<Machine>>
  /** The state machine that was passed in `states`. Use it to read the local state. */
  readonly machine: Machine
}
