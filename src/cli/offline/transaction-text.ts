// Describes what transactions store: a batch in the log, and the records in a snapshot. Pure.
import { attempt } from '../../base/thrown.js'
import { isObject } from '../../base/values.js'
import { describeEffects } from '../../transactions/effects/describe-effects.js'
import {
  type Batch,
  BATCH_FORMAT,
  type BatchCalls,
  isBatch,
  type NewFields,
  type Outcome,
  OUTCOMES,
} from '../../transactions/state/batch-format.js'
import type { KeyTable, storeKey } from '../../transactions/state/idempotency-keys.js'
import { reviveError } from '../../transactions/values/error-text.js'
import { reviveValue } from '../../transactions/values/value-text.js'
import { taggedJson } from './tagged-json.js'

type StoredKey = Parameters<typeof storeKey>[2]

/** A command of `combine`, for one of its parts. */
interface Envelope {
  readonly command: unknown
}

/**
 * Counts the calls of a batch by transaction. That shows none of the users' data.
 * @throws if the command is no batch of a known format, alone or in envelopes
 */
export function batchSummary(command: unknown): string {
  if (isEnvelope(command)) return batchSummary(command.command)
  const [, calls] = JSON.parse(asBatch(command).calls) as BatchCalls
  const byName = Map.groupBy(calls, ([, , transaction]) => transaction)
  const counts = byName.entries().map(([name, { length }]) => `${JSON.stringify(name)}=${length}`)
  return ['transactions', ...counts].join(' ')
}

/**
 * Returns a command as a value for `JSON.stringify`, with the texts of its batch decoded.
 * @throws like `batchSummary`, and like `taggedJson`
 */
export function readableBatch(command: unknown): unknown {
  return taggedJson(describeCommand(command))
}

/** Yields a JSON line for the record of transactions, and one for each idempotency key, sorted for `diff`. */
export function* recordLines(state: string, records: readonly unknown[]): Generator<string, void> {
  if (records.length === 0) return
  const [transactions, keys] = records as readonly [object, KeyTable]
  yield JSON.stringify({ state, transactions })
  for (const idempotencyKey of [...keys.keys()].sort()) {
    const stored = keys.get(idempotencyKey) as string
    const [expiresAt, fingerprint, outcome, value] = JSON.parse(stored) as StoredKey
    const facts = { state, idempotencyKey, expiresAt, fingerprint }
    // It fails for a value that is nested too deeply.
    const readable = attempt(() => taggedJson({ ...facts, ...describeOutcome(outcome, value) }))
    yield JSON.stringify(readable ?? { ...facts, stored })
  }
}

function isEnvelope(command: unknown): command is Envelope {
  if (!isObject(command) || isBatch(command)) return false
  return typeof (Reflect.get(command, 'part') ?? Reflect.get(command, '$part')) === 'string'
}

function asBatch(command: unknown): Batch {
  if (isBatch(command) && command.$transactions === BATCH_FORMAT) return command
  throw new TypeError('the command is no batch of a known format')
}

function describeCommand(command: unknown): object {
  if (isEnvelope(command)) return { ...command, command: describeCommand(command.command) }
  const { fields, calls, ...header } = asBatch(command)
  return { ...header, ...describeFields(fields), calls: describeCalls(calls) }
}

function describeFields(text: string): object {
  if (text === '') return {}
  const [names, replaces, values] = JSON.parse(text) as NewFields
  return { fields: { names, replaces, values: reviveValue(values) } }
}

function describeCalls(text: string): readonly object[] {
  const [callers, calls] = JSON.parse(text) as BatchCalls
  return calls.map(([caller, number, transaction, outcome, value, effects, idempotencyKey]) => ({
    transaction,
    caller: callers[caller],
    number,
    ...(idempotencyKey !== undefined && { idempotencyKey }),
    ...describeOutcome(outcome, value),
    effects: effects === null ? [] : describeEffects(effects),
  }))
}

function describeOutcome(outcome: Outcome, value: unknown): object {
  if (outcome === OUTCOMES.returned) return { outcome: 'returned', result: reviveValue(value) }
  if (outcome === OUTCOMES.keyReused) return { outcome: 'keyReused' }
  const { name, message, fields, stack } = reviveError(value)
  return { outcome: 'threw', error: { name, message, fields, stack: stack ?? null } }
}
