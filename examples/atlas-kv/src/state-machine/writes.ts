// Single-key write commands.
import type { ExpireCommand, ExpiryTime, KvResult, SetCommand, SimpleCommand } from './command.js'
import { MAX_EXPIRY_MS } from './command.js'
import { addDecimal, stepsToAdd } from './decimal.js'
import { addInteger, parseInteger } from './integer.js'
import type { ExecutionContext } from './execution-context.js'
import { appended, type KvEntry, NEVER, storedValue, valueBytes } from './stored-value.js'

type Command<Type extends SimpleCommand['type']> = Extract<SimpleCommand, { type: Type }>

const OUT_OF_RANGE: KvResult = Object.freeze({ failure: 'expiryOutOfRange' })

export function set(
  { key, value, condition, expiry, returnPrevious }: SetCommand,
  context: ExecutionContext,
): KvResult {
  const { database, index } = context
  const old = database.get(key)
  const expireAt = expiry === null ? NEVER : expiry === 'keep' ? (old?.expireAt ?? NEVER) : resolved(expiry, context)
  if (expireAt > MAX_EXPIRY_MS && expireAt !== NEVER) return OUT_OF_RANGE
  const applies =
    condition === 'always' ||
    (condition === 'absent' ? old === null : condition === 'present' ? old !== null : old?.index === condition.index)
  if (applies) database.put(key, { value: storedValue(value), expireAt, index }, old)
  if (returnPrevious) return answerOf(old)
  return applies ? 'OK' : null
}

export function increment({ key, by }: Command<'increment'>, { database, index }: ExecutionContext): KvResult {
  const old = database.get(key)
  const value = old === null ? 0 : parseInteger(valueBytes(old.value))
  if (value === null) return { failure: 'notInteger' }
  const sum = addInteger(value, by)
  if (sum === null) return { failure: 'overflow' }
  database.put(key, { value: sum.toString(), expireAt: old?.expireAt ?? NEVER, index }, old)
  return sum
}

export function incrementFloat(
  { key, by }: Command<'incrementFloat'>,
  { database, index, steps }: ExecutionContext,
): KvResult {
  const old = database.get(key)
  steps.add(stepsToAdd(old?.value ?? '', by))
  const sum = addDecimal(old === null ? '0' : old.value, by)
  if (typeof sum !== 'string') return sum
  const value = storedValue(Buffer.from(sum, 'latin1'))
  database.put(key, { value, expireAt: old?.expireAt ?? NEVER, index }, old)
  return valueBytes(value)
}

export function append({ key, value, maxBytes }: Command<'append'>, { database, index }: ExecutionContext): KvResult {
  const old = database.get(key)
  const length = (old?.value.length ?? 0) + value.length
  if (length > maxBytes) return { failure: 'tooLong' }
  database.put(key, { value: appended(old?.value ?? '', value), expireAt: old?.expireAt ?? NEVER, index }, old)
  return length
}

export function take({ key }: Command<'take'>, { database }: ExecutionContext): KvResult {
  const old = database.get(key)
  database.delete(key)
  return answerOf(old)
}

/**
 * Sets a key's expiry.
 * @returns 1 if the expiry was set (or the key was removed, because the time has already passed), else 0
 */
export function expire({ key, time, condition }: ExpireCommand, context: ExecutionContext): KvResult {
  const { database, index } = context
  const old = database.get(key)
  const expireAt = resolved(time, context)
  if (Math.abs(expireAt) > MAX_EXPIRY_MS) return OUT_OF_RANGE
  if (old === null) return 0
  const isVolatile = old.expireAt !== NEVER
  if (condition === 'absent' && isVolatile) return 0
  if (condition.startsWith('present') && !isVolatile) return 0
  if ((condition === 'greater' || condition === 'presentGreater') && expireAt <= old.expireAt) return 0
  if ((condition === 'less' || condition === 'presentLess') && expireAt >= old.expireAt) return 0
  database.put(key, { value: old.value, expireAt, index }, old)
  return 1
}

export function persist({ key }: Command<'persist'>, { database, index }: ExecutionContext): KvResult {
  const old = database.get(key)
  if (old === null || old.expireAt === NEVER) return 0
  database.put(key, { value: old.value, expireAt: NEVER, index }, old)
  return 1
}

export function renew({ key, expiry }: Command<'renew'>, context: ExecutionContext): KvResult {
  const { database, index } = context
  const old = database.get(key)
  if (old === null) return null
  const expireAt = expiry === null ? NEVER : resolved(expiry, context)
  if (expireAt > MAX_EXPIRY_MS && expireAt !== NEVER) return OUT_OF_RANGE
  if (expireAt !== old.expireAt) database.put(key, { value: old.value, expireAt, index }, old)
  return answerOf(old)
}

export function rename({ key, to, replace }: Command<'rename'>, { database, index }: ExecutionContext): KvResult {
  const old = database.get(key)
  if (old === null) return { failure: 'noSuchKey' }
  if (!replace && database.get(to) !== null) return 0
  if (key !== to) {
    database.delete(key)
    database.put(to, { ...old, index })
  }
  return replace ? 'OK' : 1
}

/**
 * Copies a key.
 * @returns 1 if the key was copied, else 0
 */
export function copy(command: Command<'copy'>, { state, database, index }: ExecutionContext): KvResult {
  const target = state.database(command.database)
  const old = database.get(command.key)
  if (old === null || (!command.replace && target.get(command.to) !== null)) return 0
  target.put(command.to, { ...old, index })
  return 1
}

function answerOf(entry: KvEntry | null): KvResult {
  return entry === null ? null : valueBytes(entry.value)
}

function resolved(time: ExpiryTime, { state }: ExecutionContext): number {
  return 'inMs' in time ? state.logTime + time.inMs : time.atMs
}
