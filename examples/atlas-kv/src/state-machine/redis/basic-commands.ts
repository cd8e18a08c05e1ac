// Parsers for GET, SET, the counters and the other version 1 commands. They turn arguments into commands, with Redis's
// checks in Redis's order. No I/O.
import type { SetCommand, SetCondition, SetExpiry, PlainCommand } from '../command.js'
import type { Arguments } from './arguments.js'
import {
  CommandError,
  integerAt,
  invalidExpiry,
  keyAt,
  keysFrom,
  pairsFrom,
  SYNTAX_ERROR,
  valueAt,
  wordAt,
} from './arguments.js'
import { type DataCommand, type ParseContext, read, write } from './data-command.js'
import { expiryTime, syntaxOfOption } from './expiry-time.js'

const INT64_MIN = -(2n ** 63n)

export const BASIC_COMMANDS: readonly DataCommand[] = [
  read('get', 2, [1, 1, 1], ['fast'], (args) => ({ type: 'get', key: keyAt(args, 1) })),
  read('mget', -2, [1, -1, 1], ['fast'], (args) => ({ type: 'getMany', keys: keysFrom(args, 1) })),
  read('exists', -2, [1, -1, 1], ['fast'], (args) => ({ type: 'exists', keys: keysFrom(args, 1) })),
  read('dbsize', 1, [0, 0, 0], ['fast'], () => ({ type: 'size' })),
  write('set', -3, [1, 1, 1], ['denyoom'], parseSet),
  write('del', -2, [1, -1, 1], [], (args) => ({ type: 'delete', keys: keysFrom(args, 1) })),
  write('incr', 2, [1, 1, 1], ['denyoom', 'fast'], (args) => increment(args, 1n)),
  write('decr', 2, [1, 1, 1], ['denyoom', 'fast'], (args) => increment(args, -1n)),
  write('incrby', 3, [1, 1, 1], ['denyoom', 'fast'], (args) => increment(args, integerAt(args, 2))),
  write('decrby', 3, [1, 1, 1], ['denyoom', 'fast'], (args) => {
    const by = integerAt(args, 2)
    if (by === INT64_MIN) throw new CommandError('ERR decrement would overflow')
    return increment(args, -by)
  }),
  write('mset', -3, [1, -1, 2], ['denyoom'], (args) => ({ type: 'setMany', pairs: pairsFrom(args, 'mset') })),
  // Admin only, because these commands delete every client's data.
  { ...write('flushdb', -1, [0, 0, 0], [], parseFlush), isForAdmins: true },
  {
    ...write('flushall', -1, [0, 0, 0], [], (args, { version }) => {
      const command = parseFlush(args)
      // Version 1 has only database 0, and no `flushAll`.
      return version > 1 ? { type: 'flushAll' } : command
    }),
    isForAdmins: true,
  },
]

function increment(args: Arguments, by: bigint): PlainCommand {
  return { type: 'increment', key: keyAt(args, 1), by }
}

/**
 * Parses SET. As in Redis, an option may be repeated and the last occurrence wins, but different options of the same
 * kind are mutually exclusive.
 */
function parseSet(args: Arguments, context: ParseContext): SetCommand {
  let condition: SetCondition = 'always'
  let returnPrevious = false
  let expiryWord = ''
  // Position of the expiry amount. It is parsed after all options, because an invalid option is reported before an
  // invalid amount.
  let timeAt = 0
  for (let at = 3; at < args.length; at++) {
    const word = wordAt(args, at)
    const wanted = word === 'NX' ? 'absent' : word === 'XX' ? 'present' : null
    const isExpiry = word === 'KEEPTTL' || (EXPIRY_WORDS.has(word) && at + 1 < args.length)
    if (wanted !== null && (condition === 'always' || condition === wanted)) {
      condition = wanted
    } else if (word === 'GET') {
      returnPrevious = true
    } else if (isExpiry && (expiryWord === '' || expiryWord === word)) {
      expiryWord = word
      if (word !== 'KEEPTTL') timeAt = ++at
    } else {
      throw new CommandError(SYNTAX_ERROR)
    }
  }
  const expiry = expiryWord === 'KEEPTTL' ? 'keep' : expiryWord === '' ? null : setExpiry(args, timeAt, context)
  return { type: 'set', key: keyAt(args, 1), value: valueAt(args, 2), condition, expiry, returnPrevious }
}

const EXPIRY_WORDS = new Set(['EX', 'PX', 'EXAT', 'PXAT'])

/**
 * Parses the expiry option of SET.
 * @param at - position of the amount; the option that gives its unit precedes it
 */
function setExpiry(args: Arguments, at: number, context: ParseContext): SetExpiry {
  const word = wordAt(args, at - 1)
  const amount = integerAt(args, at)
  if (amount <= 0n) throw invalidExpiry('set')
  return expiryTime(amount, syntaxOfOption(word, { name: 'set' }), context)
}

function parseFlush(args: Arguments): PlainCommand {
  const word = wordAt(args, 1)
  if (args.length > 2 || (args.length === 2 && word !== 'ASYNC' && word !== 'SYNC')) {
    throw new CommandError(SYNTAX_ERROR)
  }
  return { type: 'flush' }
}
