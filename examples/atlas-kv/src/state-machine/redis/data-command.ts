// The description of a command that reads or writes the data, as Redis's clients and scripts send it.
import type { KvResult, PlainCommand } from '../command.js'
import type { KvQuery, QueryValue } from '../queries.js'
import type { Arguments } from './arguments.js'

export interface DataCommand {
  /** Lower case. */
  readonly name: string
  /** Number of arguments with the name; if negative, at least so many. */
  readonly arity: number
  /** Positions of its keys, as COMMAND shows them. */
  readonly keys: readonly [first: number, last: number, step: number]
  readonly flags: readonly string[]
  /** Whether the right to write isn't enough. */
  readonly isForAdmins?: boolean
  /** Throws CommandError. */
  parse(args: Arguments, place: DataPlace): PlainCommand | AnsweredCommand
}

/** What a command's meaning may depend on besides its arguments. */
export interface DataPlace {
  /** The selected database. */
  readonly database: number
  /** The state machine version in force. */
  readonly version: number
  /** Longest value that may come of APPEND. */
  readonly maxValueBytes: number
}

/** For commands where Redis's reply differs from the raw result. */
export interface AnsweredCommand {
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
  parse: (args: Arguments) => KvQuery | AnsweredCommand,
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
