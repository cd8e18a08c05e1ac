// The types of a combined state machine, derived from its parts.
import type { AnyStateMachine, CommandOf, ResultOf } from '../interfaces/state-machine-types.js'
import type { StateMachine } from '../interfaces/state-machine.js'
import type { Proposed } from '../node/options/call-options.js'

/** State machines keyed by the part name used in commands. */
export type StateMachineParts = Readonly<Record<string, AnyStateMachine>>

/** Options of `combine`. */
export interface CombineOptions<Parts extends StateMachineParts = StateMachineParts> {
  /**
   * The part that the cluster has so far run alone, without `combine`. It keeps that log, those snapshots and its folder,
   * so you can deploy node by node. Keep the option permanently.
   * @defaultValue none: the log was always written with `combine`
   */
  readonly adopt?: (keyof Parts & string) | undefined
  /**
   * The adopted part's `version` in your first release with `adopt`. Never change it: it marks where the lone state
   * machine's log ends. Required once that part's `version` is above 1.
   * @defaultValue 1
   */
  readonly adoptedVersion?: number | undefined
}

/** A command for one part. */
export interface PartCommand<Part extends string = string, Command = unknown> {
  /** Name of the part that the command is for. */
  readonly part: Part
  /** The command to pass to the state machine named by `part`. */
  readonly command: Command
  /**
   * The version of each part (sub-state machine) to use from this command onward. The proposing node adds this field
   * once every member runs a program that supports newer versions. A custom codec must preserve it.
   * @defaultValue the active versions
   */
  readonly versions?: Readonly<Record<string, number>> | undefined
}

/** A command for any of the parts: its `part` selects the part, and therefore the type of its `command`. */
export type CombinedCommand<Parts extends StateMachineParts> = {
  [Name in keyof Parts & string]: PartCommand<Name, CommandOf<Parts[Name]>>
}[keyof Parts & string]

/** The result of any of the parts. */
export type CombinedResult<Parts extends StateMachineParts> = {
  [Name in keyof Parts & string]: ResultOf<Parts[Name]>
}[keyof Parts & string]

/** Anything that accepts proposals: a node or one of its sessions. */
export interface Proposer<Command, Result, Options> {
  propose(command: Command, options?: Options): Promise<Proposed<Result>>
}

/** One object with a `propose` method for each part of a combined state machine. */
export type PartProposers<Parts extends StateMachineParts, Options> = {
  readonly [Name in keyof Parts]: Proposer<CommandOf<Parts[Name]>, ResultOf<Parts[Name]>, Options>
}

/** One state machine made of parts. Its commands are `{ part: 'orders', command }`, and its results are those of the parts. */
export interface Combined<Parts extends StateMachineParts>
  extends StateMachine<CombinedCommand<Parts>, CombinedResult<Parts>> {
  /** The state machines that were passed to `combine`. Use them for reads. */
  readonly parts: Parts
  /**
   * Version of the combined state machine: 1 plus the sum of its parts' versions. It increases when a part's version is
   * raised or a part is added. With `adopt`, it is the sum alone.
   */
  readonly version: number
  /**
   * Lets you propose to the parts through `node` or a session: `combined.through(node).orders.propose(command)` is equivalent to
   * `node.propose({ part: 'orders', command })`, and its result has the type of that part.
   */
  through<Options>(
    node: Proposer<CombinedCommand<Parts>, CombinedResult<Parts>, Options>,
  ): PartProposers<Parts, Options>
}
