// String commands other than GET, SET, MGET, MSET and the integer counters.
import { isDecimal } from '../decimal.js'
import type { ExpiryTime, SetCommand, PlainCommand } from '../command.js'
import type { Arguments } from './arguments.js'
import { CommandError, integerAt, invalidExpiry, keyAt, pairsFrom, SYNTAX_ERROR, valueAt, wordAt } from './arguments.js'
import { type MappedCommand, type DataCommand, type ParseContext, read, write } from './data-command.js'
import { expiryTime, syntaxOfOption } from './expiry-time.js'

export const STRING_COMMANDS: readonly DataCommand[] = [
  write('setnx', 3, [1, 1, 1], ['denyoom', 'fast'], (args) => ({
    type: 'answered',
    command: plainSet(args, 2, { condition: 'absent' }),
    answer: (result) => (result === null ? 0 : 1),
  })),
  timedSet('setex', 1000),
  timedSet('psetex', 1),
  write('getset', 3, [1, 1, 1], ['denyoom', 'fast'], (args) => plainSet(args, 2, { returnPrevious: true })),
  write('getdel', 2, [1, 1, 1], ['fast'], (args) => ({ type: 'take', key: keyAt(args, 1) })),
  write('getex', -2, [1, 1, 1], ['fast'], getex),
  write('append', 3, [1, 1, 1], ['denyoom', 'fast'], (args, { maxValueBytes }) => ({
    type: 'append',
    key: keyAt(args, 1),
    value: valueAt(args, 2),
    maxBytes: maxValueBytes,
  })),
  read('strlen', 2, [1, 1, 1], ['fast'], (args) => ({ type: 'length', key: keyAt(args, 1) })),
  write('incrbyfloat', 3, [1, 1, 1], ['denyoom', 'fast'], (args) => {
    const by = keyAt(args, 2)
    if (!isDecimal(by)) throw new CommandError('ERR value is not a valid float')
    return { type: 'incrementFloat', key: keyAt(args, 1), by }
  }),
  write('msetnx', -3, [1, -1, 2], ['denyoom'], (args) => ({ type: 'setManyAbsent', pairs: pairsFrom(args, 'msetnx') })),
]

function plainSet(args: Arguments, at: number, changes: Partial<SetCommand>): SetCommand {
  const value = valueAt(args, at)
  return {
    type: 'set',
    key: keyAt(args, 1),
    value,
    condition: 'always',
    expiry: null,
    returnPrevious: false,
    ...changes,
  }
}

function timedSet(name: string, unitMs: 1 | 1000): DataCommand {
  return write(name, 4, [1, 1, 1], ['denyoom'], (args, context) => {
    const amount = integerAt(args, 2)
    if (amount <= 0n) throw invalidExpiry(name)
    return plainSet(args, 3, { expiry: expiryTime(amount, { name, unitMs, isAbsolute: false }, context) })
  })
}

/**
 * Parses GETEX, which is a plain read without an option. As in Redis, an option may be repeated and the last occurrence
 * wins, and an invalid expiry is not an error if the key doesn't exist.
 */
function getex(args: Arguments, context: ParseContext): PlainCommand | MappedCommand {
  const key = keyAt(args, 1)
  const option = wordAt(args, 2)
  const isTime = ['EX', 'PX', 'EXAT', 'PXAT'].includes(option)
  const step = isTime ? 2 : 1
  if (args.length === 2) return { type: 'get', key }
  for (let at = 2; at < args.length; at += step) {
    if (wordAt(args, at) !== option || at + step > args.length || (!isTime && option !== 'PERSIST')) {
      throw new CommandError(SYNTAX_ERROR)
    }
  }
  try {
    return { type: 'renew', key, expiry: isTime ? timeOf(args, option, context) : null }
  } catch (error) {
    if (!(error instanceof InvalidExpiryError)) throw error
    const answer: MappedCommand['answer'] = (value) => (value === null ? null : { error: error.message })
    return { type: 'answered', command: { type: 'get', key }, answer }
  }
}

/** An invalid expiry, which is only reported if the key exists. */
class InvalidExpiryError extends CommandError {}

function timeOf(args: Arguments, option: string, context: ParseContext): ExpiryTime {
  try {
    const amount = integerAt(args, args.length - 1)
    if (amount <= 0n) throw invalidExpiry('getex')
    return expiryTime(amount, syntaxOfOption(option, { name: 'getex' }), context)
  } catch (error) {
    throw error instanceof CommandError ? new InvalidExpiryError(error.message) : error
  }
}
