// Reads the arguments of commands: integers as strictly as Redis, keys, option words. Errors are thrown as CommandError
// with Redis's own text. Nothing here touches data.
import { byteString } from '../bytes.js'
import type { ExpiryTime } from '../command.js'
import type { ByteString } from '../byte-string.js'
import { MAX_EXPIRY_MS } from '../command.js'
import { parseInteger } from '../integer.js'
import { DATABASES } from '../kv-state.js'

/** The arguments of a command, its name first. */
export type Arguments = readonly Buffer[]

/** Refuses a command with this text; the connection stays open. */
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
 * A view of the bytes from the socket, which nobody changes later. It needs no copy: it is used only until the command
 * is encoded, and the state keeps what is decoded from the log (H96).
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

/** Keys and values in turn, to the end. @param name - of the command */
export function pairsFrom(args: Arguments, name: string): [key: ByteString, value: Uint8Array][] {
  if (args.length % 2 === 0) throw wrongArity(name)
  const pairs: [string, Uint8Array][] = []
  for (let at = 1; at < args.length; at += 2) pairs.push([keyAt(args, at), valueAt(args, at + 1)])
  return pairs
}

/** The number of a database. */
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

/** A time as EX, PX, EXAT and PXAT give it. @param unitMs - 1000 or 1 */
export function expiryTime(amount: bigint, unitMs: 1 | 1000, absolute: boolean, name: string): ExpiryTime {
  const ms = amount * BigInt(unitMs)
  // Half of the limit, so that the sum with log time stays within it.
  if (ms > BigInt(MAX_EXPIRY_MS / 2) || ms < -BigInt(MAX_EXPIRY_MS / 2)) throw invalidExpiry(name)
  return absolute ? { atMs: Number(ms) } : { inMs: Number(ms) }
}
