// The spec of a command that reads or writes data, as sent by Redis clients and scripts.
import type { KvResult, PlainCommand } from '../command.js'
import type { KvQuery, QueryValue } from '../queries.js'
import type { Arguments } from './arguments.js'

export interface DataCommand {
  /** Command name, in lower case. */
  readonly name: string
  /** Number of arguments, including the command name. A negative arity -n means at least n. */
  readonly arity: number
  /** Key positions, as reported by COMMAND. */
  readonly keys: readonly [first: number, last: number, step: number]
  readonly flags: readonly string[]
  /** Whether the command requires admin permission, rather than just write permission. */
  readonly isForAdmins?: boolean
  /** Parses the arguments into a command. Throws CommandError. */
  parse(args: Arguments, context: ParseContext): PlainCommand | MappedCommand
}

/** The context that parsing a command may depend on, besides its arguments. */
export interface ParseContext {
  /** The selected database. */
  readonly database: number
  /** The state machine version in force. */
  readonly version: number
  /** Maximum length of a value produced by APPEND. */
  readonly maxValueBytes: number
  /** Whether a script calls the command. Parsing is then a replicated rule, because it runs in `apply`. */
  readonly isInScript: boolean
}

/** A command with a function that maps its raw result to Redis's reply, for commands where the two differ. */
export interface MappedCommand {
  readonly type: 'answered'
  readonly command: PlainCommand
  answer(result: KvResult | QueryValue): KvResult
}

type Shape = Pick<DataCommand, 'name' | 'arity' | 'keys' | 'flags'>

export function read(
  name: string,
  arity: number,
  keys: DataCommand['keys'],
  flags: readonly string[],
  parse: (args: Arguments) => KvQuery | MappedCommand,
): DataCommand {
  return { ...shape(name, arity, keys, ['readonly', ...flags]), parse }
}

export function write(
  name: string,
  arity: number,
  keys: DataCommand['keys'],
  flags: readonly string[],
  parse: DataCommand['parse'],
): DataCommand {
  return { ...shape(name, arity, keys, ['write', ...flags]), parse }
}

function shape(name: string, arity: number, keys: DataCommand['keys'], flags: readonly string[]): Shape {
  return { name, arity, keys, flags }
}
