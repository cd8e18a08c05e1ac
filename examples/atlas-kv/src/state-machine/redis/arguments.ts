// Parses command arguments: keys, options, and integers with Redis's strictness. Errors are thrown as CommandError with
// Redis's exact text. Nothing here accesses the data.
import { byteString } from '../bytes.js'
import type { ByteString } from '../byte-string.js'
import { parseInteger } from '../integer.js'
import { DATABASES } from '../kv-state.js'

/** A command's arguments, starting with its name. */
export type Arguments = readonly Buffer[]

/** Rejects a command with the given message. The connection stays open. */
export class CommandError extends Error {}

const NOT_INTEGER = 'ERR value is not an integer or out of range'
export const SYNTAX_ERROR = 'ERR syntax error'

const NOTHING = Buffer.alloc(0)

export function argument(args: Arguments, at: number): Buffer {
  return args[at] ?? NOTHING
}

export function keyAt(args: Arguments, at: number): ByteString {
  return byteString(argument(args, at))
}

export function keysFrom(args: Arguments, at: number): ByteString[] {
  return args.slice(at).map((arg) => byteString(arg))
}

/**
 * Returns a value as a view of the socket's bytes, which are never modified later. No copy is needed: the view is used
 * only until the command is encoded, and the state keeps what is decoded from the log (H96).
 */
export function valueAt(args: Arguments, at: number): Uint8Array {
  return argument(args, at)
}

export function wordAt(args: Arguments, at: number): string {
  return argument(args, at).toString('latin1').toUpperCase()
}

export function integerAt(args: Arguments, at: number): bigint {
  const value = parseInteger(argument(args, at))
  if (value === null) throw new CommandError(NOT_INTEGER)
  return BigInt(value)
}

/**
 * Parses all remaining arguments as alternating keys and values.
 * @param name - the command name, for error messages
 */
export function pairsFrom(args: Arguments, name: string): [key: ByteString, value: Uint8Array][] {
  if (args.length % 2 === 0) throw wrongArity(name)
  const pairs: [string, Uint8Array][] = []
  for (let at = 1; at < args.length; at += 2) pairs.push([keyAt(args, at), valueAt(args, at + 1)])
  return pairs
}

/** Parses a database number. */
export function databaseAt(args: Arguments, at: number): number {
  const number = integerAt(args, at)
  if (number !== BigInt.asIntN(32, number)) {
    throw new CommandError('ERR value is out of range, value must between -2147483648 and 2147483647')
  }
  if (number < 0n || number >= BigInt(DATABASES)) throw new CommandError('ERR DB index is out of range')
  return Number(number)
}

export function wrongArity(name: string): CommandError {
  return new CommandError(`ERR wrong number of arguments for '${name}' command`)
}

export function invalidExpiry(name: string): CommandError {
  return new CommandError(`ERR invalid expire time in '${name}' command`)
}
