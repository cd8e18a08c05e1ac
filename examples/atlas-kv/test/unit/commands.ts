// Arbitraries and helpers that the tests of Atlas KV share.
import * as fc from 'fast-check'
import type {
  ExpireCondition,
  ExpiryTime,
  KvCommand,
  KvResult,
  ScriptCommand,
  SetCommand,
  SimpleCommand,
} from '../../src/state-machine/command.js'
import { KvStateMachine } from '../../src/state-machine/kv-state-machine.js'
import { PARTS } from '../../src/state-machine/key-table.js'
import { type KvEntry, type StoredValue, valueBytes } from '../../src/state-machine/stored-value.js'

/** The keys of database 0 with their entries, in the order of snapshots. */
export function entriesOf({ state }: KvStateMachine): [string, KvEntry][] {
  return Array.from({ length: PARTS }, (_, part) => [...state.database(0).part(part)]).flat()
}

const bytes = (text: string): Uint8Array => Uint8Array.from(Buffer.from(text, 'latin1'))
export const textOf = (value: StoredValue | null | undefined): string | null =>
  value === null || value === undefined ? null : Buffer.from(valueBytes(value)).toString('latin1')

export function set(key: string, value: string, changes: Partial<SetCommand> = {}): SetCommand {
  return {
    type: 'set',
    key,
    value: bytes(value),
    condition: 'always',
    expiry: null,
    returnPrevious: false,
    ...changes,
  }
}

const key = fc.oneof(
  fc.constantFrom('a', 'b', 'c', '', '__proto__', 'constructor', '\u0000\u00ff'),
  fc.string({ unit: 'binary-ascii', maxLength: 12 }),
)
const value = fc.oneof(
  fc.uint8Array({ maxLength: 300 }),
  fc.constantFrom('0', '10', '-1', '9223372036854775807', 'x').map(bytes),
)
const time: fc.Arbitrary<ExpiryTime> = fc.oneof(
  fc.integer({ min: -5_000, max: 5_000 }).map((inMs) => ({ inMs })),
  fc.integer({ min: 0, max: 20_000 }).map((atMs) => ({ atMs })),
)
const expireCondition = fc.constantFrom<ExpireCondition>(
  'always',
  'absent',
  'present',
  'greater',
  'less',
  'presentGreater',
  'presentLess',
)

const arbSet = fc.record({
  type: fc.constant('set' as const),
  key,
  value,
  condition: fc.oneof(
    fc.constantFrom('always' as const, 'absent' as const, 'present' as const),
    fc.nat(30).map((index) => ({ index })),
  ),
  expiry: fc.oneof(fc.constantFrom(null, 'keep' as const), time),
  returnPrevious: fc.boolean(),
})
const arbDelete = fc.record({ type: fc.constant('delete' as const), keys: fc.array(key, { maxLength: 4 }) })

const type = <Type extends string>(name: Type): fc.Arbitrary<Type> => fc.constant(name)
const pairs = fc.array(fc.tuple(key, value), { maxLength: 4 })
const database = fc.constantFrom(1, 2, 15)

/** Builds a script command as sent by a client with full permissions. */
export function script(text: string, keys: readonly string[] = [], values: readonly string[] = []): ScriptCommand {
  const may = { mayWrite: true, mayFlush: true, mayGrow: true, maxDataBytes: 0, maxValueBytes: 400 }
  return { type: 'script', text: bytes(text), keys, values: values.map(bytes), ...may }
}

/** Sample scripts covering writes, mid-script errors, every kind of reply, randomness and iteration order. */
const SCRIPTS = [
  "return redis.call('set', KEYS[1], ARGV[1])",
  "return redis.pcall('incrby', KEYS[1], 5)",
  "redis.call('append', KEYS[1], ARGV[1]) return redis.call('incr', KEYS[1])",
  "redis.call('set', KEYS[1], math.random(1000), 'PX', 700) return {redis.call('pttl', KEYS[1]), redis.call('time')}",
  "local all = redis.call('keys', '*') for i, key in ipairs(all) do redis.call('append', KEYS[1], #key) end return all",
  "local t = {} for i = 1, 9 do t[ARGV[1] .. i] = i end local s = tostring(t) for k in pairs(t) do s = s .. k end return redis.call('set', KEYS[1], s)",
  "redis.call('select', 2) redis.call('copy', KEYS[1], 'copied', 'DB', 1) return redis.call('flushdb')",
  'return {err = ARGV[1]}',
  'wrong',
]
const arbScript = fc
  .tuple(fc.constantFrom(...SCRIPTS), key, value)
  .map(([text, name, argument]) => ({ ...script(text, [name]), values: [argument] }))

/** Simple commands, which are also the ones allowed inside a transaction. */
const arbSimple: fc.Arbitrary<SimpleCommand> = fc.oneof(
  arbScript,
  arbSet,
  arbDelete,
  fc.record({ type: type('increment'), key, by: fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n) }),
  fc.record({ type: type('expire'), key, time, condition: expireCondition }),
  fc.record({ type: type('persist'), key }),
  fc.record({ type: type('setMany'), pairs }),
  fc.constant({ type: 'flush' as const }),
  fc.constant({ type: 'tick' as const }),
  fc.record({ type: type('append'), key, value, maxBytes: fc.nat(400) }),
  fc.record({ type: type('incrementFloat'), key, by: fc.constantFrom('1', '-0.5', '1e3', 'inf', 'x') }),
  fc.record({ type: type('take'), key }),
  fc.record({ type: type('renew'), key, expiry: fc.oneof(fc.constant(null), time) }),
  fc.record({ type: type('setManyAbsent'), pairs }),
  fc.constant({ type: 'flushAll' as const }),
  fc.record({ type: type('rename'), key, to: key, replace: fc.boolean() }),
  fc.record({ type: type('copy'), key, to: key, database, replace: fc.boolean() }),
  fc.record({ type: fc.constantFrom('get' as const, 'length' as const), key }),
  fc.record({ type: fc.constantFrom('getMany' as const, 'exists' as const), keys: fc.array(key, { maxLength: 4 }) }),
  fc.record({ type: type('expiry'), key, as: fc.constantFrom('msLeft' as const, 'seconds' as const) }),
  fc.constant({ type: 'size' as const }),
  fc.record({ type: type('keys'), pattern: key }),
  fc.record({ type: type('scan'), cursor: fc.nat(), count: fc.nat(9), pattern: key }),
)
const arbWithin = fc.record({ type: type('within'), database, command: arbSimple })

export const arbCommand: fc.Arbitrary<KvCommand> = fc.oneof(
  arbSimple,
  arbWithin,
  fc.record({
    type: type('transaction'),
    watched: fc.array(fc.record({ database: fc.nat(15), key, index: fc.nat(30) }), { maxLength: 2 }),
    commands: fc.array(fc.oneof(arbSimple, arbWithin), { maxLength: 6 }),
  }),
  fc.record({
    type: fc.constant('once' as const),
    digest: fc.uint8Array({ minLength: 32, maxLength: 32 }),
    command: fc.oneof(arbSet, arbDelete),
  }),
)

/** A sequence of commands with non-decreasing timestamps, as in a Raft log. */
export const arbLog: fc.Arbitrary<readonly { readonly command: KvCommand; readonly timestamp: number }[]> = fc
  .array(fc.record({ command: arbCommand, step: fc.nat(1_500) }), { maxLength: 60 })
  .map((items) => {
    let timestamp = 1_000
    return items.map(({ command, step }) => {
      timestamp += step
      return { command, timestamp }
    })
  })

export function applyAll(
  log: readonly { readonly command: KvCommand; readonly timestamp: number }[],
  machine: KvStateMachine = new KvStateMachine(),
  firstIndex = 1,
): KvStateMachine {
  for (const [i, { command, timestamp }] of log.entries()) {
    applied(machine.apply(command, { index: firstIndex + i, term: 1, timestamp, version: 3 }))
  }
  return machine
}

/** Returns a synchronous `apply` result. Throws if the command needs more than one event loop turn. */
export function applied(result: KvResult | Promise<KvResult>): KvResult {
  if (result instanceof Promise) throw new Error('the command takes several turns')
  return result
}

export const META = {
  lastIncludedIndex: 1,
  lastIncludedTerm: 1,
  lastIncludedTimestamp: 1,
  configuration: { members: [], votersOutgoing: [] },
  configurationIndex: 0,
}

export async function snapshotBytes(machine: KvStateMachine): Promise<Buffer> {
  const chunks: Uint8Array[] = []
  for await (const chunk of machine.snapshot({ index: 1, term: 1, signal: new AbortController().signal })) {
    chunks.push(chunk)
  }
  return Buffer.concat(chunks)
}

export async function* chunksOf(content: Uint8Array, size: number): AsyncGenerator<Uint8Array> {
  for (let at = 0; at < content.length; at += size) yield content.subarray(at, at + size)
}
