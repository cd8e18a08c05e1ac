// Commands that operate on keys regardless of their values: expiry, listing, renaming and copying.
import type { ExpireCondition, PlainCommand } from '../command.js'
import type { ExpiryForm, KvQuery } from '../queries.js'
import type { Arguments } from './arguments.js'
import { argument, CommandError, databaseAt, integerAt, keyAt, keysFrom, SYNTAX_ERROR, wordAt } from './arguments.js'
import { type DataCommand, type ParseContext, read, write } from './data-command.js'
import { type ExpirySyntax, expiryTime } from './expiry-time.js'

/** Maximum keys in one SCAN reply, to keep the turn short; COUNT is only a hint. */
const MAX_SCAN = 10_000
const HASHES = 2 ** 32
/** A pattern that matches nothing. */
const NO_KEY = '[]'

export const KEY_COMMANDS: readonly DataCommand[] = [
  expire({ name: 'expire', unitMs: 1000, isAbsolute: false }),
  expire({ name: 'pexpire', unitMs: 1, isAbsolute: false }),
  expire({ name: 'expireat', unitMs: 1000, isAbsolute: true }),
  expire({ name: 'pexpireat', unitMs: 1, isAbsolute: true }),
  write('persist', 2, [1, 1, 1], ['fast'], (args) => ({ type: 'persist', key: keyAt(args, 1) })),
  time('ttl', 'secondsLeft'),
  time('pttl', 'msLeft'),
  time('expiretime', 'seconds'),
  time('pexpiretime', 'ms'),
  write('unlink', -2, [1, -1, 1], ['fast'], (args) => ({ type: 'delete', keys: keysFrom(args, 1) })),
  read('touch', -2, [1, -1, 1], ['fast'], (args) => ({ type: 'exists', keys: keysFrom(args, 1) })),
  read('type', 2, [1, 1, 1], ['fast'], (args) => ({
    type: 'answered',
    command: { type: 'exists', keys: [keyAt(args, 1)] },
    answer: (count) => ({ status: count === 0 ? 'none' : 'string' }),
  })),
  read('keys', 2, [0, 0, 0], [], (args) => ({ type: 'keys', pattern: keyAt(args, 1) })),
  read('scan', -2, [0, 0, 0], [], parseScan),
  write('rename', 3, [1, 2, 1], [], (args) => rename(args, true)),
  write('renamenx', 3, [1, 2, 1], ['fast'], (args) => rename(args, false)),
  write('copy', -3, [1, 2, 1], ['denyoom'], parseCopy),
]

function expire(syntax: ExpirySyntax): DataCommand {
  return write(syntax.name, -3, [1, 1, 1], ['fast'], (args, context) => parseExpire(args, syntax, context))
}

function time(name: string, as: ExpiryForm): DataCommand {
  return read(name, 2, [1, 1, 1], ['fast'], (args) => ({ type: 'expiry', key: keyAt(args, 1), as }))
}

function rename(args: Arguments, replace: boolean): PlainCommand {
  return { type: 'rename', key: keyAt(args, 1), to: keyAt(args, 2), replace }
}

function parseExpire(args: Arguments, syntax: ExpirySyntax, context: ParseContext): PlainCommand {
  const words = new Set<string>()
  for (let at = 3; at < args.length; at++) {
    const word = wordAt(args, at)
    if (!['NX', 'XX', 'GT', 'LT'].includes(word)) {
      throw new CommandError(`ERR Unsupported option ${argument(args, at).toString('latin1')}`)
    }
    words.add(word)
  }
  if (words.has('NX') && words.size > 1) {
    throw new CommandError('ERR NX and XX, GT or LT options at the same time are not compatible')
  }
  if (words.has('GT') && words.has('LT')) {
    throw new CommandError('ERR GT and LT options at the same time are not compatible')
  }
  const time = expiryTime(integerAt(args, 2), syntax, context)
  return { type: 'expire', key: keyAt(args, 1), time, condition: expireCondition(words) }
}

function expireCondition(words: ReadonlySet<string>): ExpireCondition {
  const present = words.has('XX')
  if (words.has('NX')) return 'absent'
  if (words.has('GT')) return present ? 'presentGreater' : 'greater'
  if (words.has('LT')) return present ? 'presentLess' : 'less'
  return present ? 'present' : 'always'
}

function parseScan(args: Arguments): KvQuery {
  const cursor = argument(args, 1).toString('latin1')
  if (!/^\d{1,20}$/.test(cursor)) throw new CommandError('ERR invalid cursor')
  let count = 10
  let pattern = '*'
  let isOther = false
  for (let at = 2; at < args.length; at += 2) {
    const word = wordAt(args, at)
    const isPair = at + 1 < args.length
    if (word === 'COUNT' && isPair) {
      const asked = integerAt(args, at + 1)
      if (asked < 1n) throw new CommandError(SYNTAX_ERROR)
      count = Number(asked < BigInt(MAX_SCAN) ? asked : MAX_SCAN)
    } else if (word === 'MATCH' && isPair) pattern = keyAt(args, at + 1)
    else if (word === 'TYPE' && isPair) isOther = wordAt(args, at + 1) !== 'STRING'
    else throw new CommandError(SYNTAX_ERROR)
  }
  // All values are strings, so there are no keys of another type.
  return { type: 'scan', cursor: Math.min(Number(cursor), HASHES - 1), count, pattern: isOther ? NO_KEY : pattern }
}

function parseCopy(args: Arguments, context: ParseContext): PlainCommand {
  let { database } = context
  let replace = false
  for (let at = 3; at < args.length; at++) {
    const word = wordAt(args, at)
    if (word === 'REPLACE') replace = true
    else if (word === 'DB' && at + 1 < args.length) database = databaseAt(args, ++at)
    else throw new CommandError(SYNTAX_ERROR)
  }
  const key = keyAt(args, 1)
  const to = keyAt(args, 2)
  if (key === to && database === context.database) {
    throw new CommandError('ERR source and destination objects are the same')
  }
  return { type: 'copy', key, to, database, replace }
}
