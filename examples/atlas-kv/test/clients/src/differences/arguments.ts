// Generators for Redis command arguments: common and unusual, valid and invalid.
import * as fc from 'fast-check'

type Words = fc.Arbitrary<string[]>

const INT64 = ['9223372036854775807', '-9223372036854775808', '9223372036854775808']

const key: fc.Arbitrary<string> = fc.constantFrom('a', 'b', 'c')
const number = fc.oneof(
  fc.integer({ min: -20, max: 20 }).map(String),
  fc.constantFrom(...INT64, '01', '+1', '-0', '1.5', ' 1', ''),
)
const value = fc.oneof(number, fc.string({ unit: 'binary-ascii', maxLength: 8 }), fc.constant('\u0000\r\n\u00ff'))
// TTLs are long enough that none expires if the machine stalls. They also differ by more than the clock skew between
// the two servers, which would otherwise affect GT and LT.
const amount = (unit: number): fc.Arbitrary<string> =>
  fc.noBias(fc.integer({ min: 1_000 * unit, max: 1_000_000 * unit })).map(String)
const seconds = fc.oneof(amount(1), fc.constantFrom('0', '-1', 'x', '9223372036854775807', ''))
const milliseconds = fc.oneof(amount(1_000), fc.constantFrom('0', '-1', 'x', '9223372036854775807'))
const future = fc.constantFrom('4000000000', '4000000001')
const setOption = fc.oneof(
  fc.constantFrom(['NX'], ['xx'], ['GET'], ['KEEPTTL'], ['EX'], ['BAD']),
  seconds.map((time) => ['EX', time]),
  milliseconds.map((time) => ['px', time]),
  future.map((time) => ['EXAT', time]),
  future.map((time) => ['PXAT', `${time}000`]),
)
const expireOption = fc.constantFrom('NX', 'XX', 'gt', 'LT', 'BAD')
const decimals = [
  '0.1',
  '-3.0e-5',
  '1e3',
  '.5',
  '5.',
  '0x1p-3',
  'inf',
  '-Infinity',
  'nan',
  '1e4000',
  '1e-6000',
  '1.2.3',
  '1e17',
]
const decimal = fc.oneof(number, fc.double({ noNaN: true }).map(String), fc.constantFrom(...decimals))

/** Concatenates the generated parts into one flat argument list. */
const words = (...parts: fc.Arbitrary<string | readonly string[]>[]): Words =>
  fc.tuple(...parts).map((found) => found.flat())
const some = (item: fc.Arbitrary<string | readonly string[]>, maxLength: number): Words =>
  fc.array(item, { maxLength }).map((found) => found.flat())
const oneOf = (...lines: string[]): Words =>
  fc.constantFrom(...lines).map((line) => (line === '' ? [] : line.split(' ')))

const NOTHING = oneOf('', '', 'x')
const ONE_KEY = words(key)
const KEYS = some(key, 3)
const flush = some(fc.constantFrom('ASYNC', 'SYNC', 'BAD'), 2)
const expire = (time: fc.Arbitrary<string>): Words => words(key, time, some(expireOption, 2))

/** The arguments of each command, by its lower-case name. */
export const ARGUMENTS: Readonly<Record<string, Words>> = {
  append: words(key, value),
  auth: oneOf('x', 'default x', 'a b c'),
  client: oneOf('SETNAME', 'SETNAME app', 'SETNAME a\nb', 'GETNAME', 'NOPE', '', 'ID x'),
  config: oneOf('GET save', 'GET', 'NOPE', ''),
  copy: words(key, key, some(oneOf('REPLACE', 'DB 1', 'DB 0', 'DB 16', 'DB'), 2)),
  dbsize: flush,
  decr: ONE_KEY,
  decrby: words(key, number),
  del: KEYS,
  discard: NOTHING,
  echo: some(value, 2),
  eval: words(
    fc.constantFrom(
      "return redis.call('get', KEYS[1])",
      "return redis.call('incr', KEYS[1])",
      "redis.call('set', KEYS[1], ARGV[1]) return {KEYS[1], ARGV[1], 1.9, false, true}",
      "return redis.pcall('incrby', KEYS[1], 'x')",
      'return nope(',
    ),
    oneOf('1 a x', '1 b 7', '2 a', '0', 'x', '-1'),
  ),
  exec: NOTHING,
  exists: KEYS,
  expire: expire(seconds),
  expireat: expire(future),
  expiretime: ONE_KEY,
  flushall: flush,
  flushdb: flush,
  get: fc.oneof(ONE_KEY, KEYS),
  getdel: ONE_KEY,
  getex: words(key, some(fc.oneof(setOption, fc.constant(['PERSIST'])), 2)),
  getset: words(key, value),
  hello: oneOf('1', '4', 'x', '2 SETNAME', '2 NOPE'),
  incr: ONE_KEY,
  incrby: words(key, number),
  incrbyfloat: words(key, decimal),
  mget: KEYS,
  mset: some(fc.oneof(key, value), 6),
  msetnx: some(fc.oneof(key, value), 4),
  multi: NOTHING,
  persist: ONE_KEY,
  pexpire: expire(milliseconds),
  pexpireat: expire(future.map((time) => `${time}000`)),
  pexpiretime: ONE_KEY,
  ping: some(value, 2),
  psetex: words(key, milliseconds, value),
  pttl: ONE_KEY,
  rename: words(key, key),
  renamenx: words(key, key),
  script: oneOf('EXISTS x', 'EXISTS', 'LOAD', 'LOAD x(', 'NOPE', ''),
  select: oneOf('0', '1', '1', '15', '16', '-1', 'x', '99999999999', ''),
  set: words(key, fc.oneof(value, decimal), some(setOption, 2)),
  setex: words(key, seconds, value),
  setnx: words(key, value),
  strlen: ONE_KEY,
  touch: KEYS,
  ttl: ONE_KEY,
  type: ONE_KEY,
  unlink: KEYS,
  unwatch: NOTHING,
  watch: KEYS,
}

const spelled = (name: string): fc.Arbitrary<string> => fc.constantFrom(name, name.toUpperCase())
const commandOf = (name: string): Words => words(spelled(name), ARGUMENTS[name] ?? fc.constant([]))

/** A command with its arguments. */
export const arbCommand: Words = fc.oneof(
  ...Object.keys(ARGUMENTS).map(commandOf),
  fc.constant<string[]>(['nonsense', 'a', 'b c']),
)
/** Like `arbCommand`, but with extra weight on transaction commands so that transactions complete. */
export const arbInTransactions: Words = fc.oneof(
  { weight: 8, arbitrary: arbCommand },
  { weight: 3, arbitrary: fc.constantFrom<string[]>(['MULTI'], ['EXEC'], ['EXEC'], ['DISCARD']) },
  { weight: 1, arbitrary: commandOf('watch') },
)

/** Commands that both servers support but whose replies aren't compared directly, each with the reason. */
export const NOT_COMPARED: Readonly<Record<string, string>> = {
  asking: 'only a Redis that runs as a cluster takes it',
  bgsave: 'saves the state of this node as a snapshot',
  cluster: 'a Redis that runs alone refuses it; here it names the members',
  command: 'there are fewer commands; those of both are described alike',
  eval_ro: 'as EVAL, and scripts that write are refused',
  evalsha: 'as EVAL',
  evalsha_ro: 'as EVAL',
  info: 'has what is true here, and a section Raft',
  keys: 'the order is another',
  lastsave: 'a time',
  quit: 'ends the connection',
  readonly: 'a Redis that runs alone refuses it; here reads may then be old',
  readwrite: 'a Redis that runs alone refuses it; here it ends READONLY',
  reset: 'begins each sequence that is compared',
  role: 'offsets are indexes of the log',
  scan: 'the order and the cursors are others',
  time: 'a time',
  wait: 'counts the voters that hold a write on disk',
}
