// The description of a command: its name and shape as COMMAND shows them, and how its arguments become a step.
import type { Right } from '../access/rights.js'
import type { Arguments } from './arguments.js'
import type { Session } from './session.js'
import type { Step } from './step.js'

/** The permission that a command requires. `nothing` also allows clients that haven't authenticated yet. */
export type Needs = Right | 'nothing'

export interface CommandSpec {
  /** Command name, in lower case. */
  readonly name: string
  /** Number of arguments, including the command name. A negative arity -n means at least n. */
  readonly arity: number
  /** Key positions, as reported by COMMAND. */
  readonly keys: readonly [first: number, last: number, step: number]
  readonly flags: readonly string[]
  /** Required permission. For a command with subcommands, a function of the upper-case subcommand name. */
  readonly needs: Needs | ((subcommand: string) => Needs)
  /** Subcommands, as reported by COMMAND. */
  readonly subcommands?: readonly Pick<CommandSpec, 'name' | 'arity' | 'flags'>[]
  /** Parses the arguments into a step. Throws CommandError. */
  step(args: Arguments, session: Session): Step
}
