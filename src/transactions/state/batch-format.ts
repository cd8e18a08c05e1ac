// A batch of transactions as a command in the log. This is a stored format: docs/reference/transactions.md describes it.
import type { LogIndex, Term } from '../../core/types.js'
import { isObject } from '../../base/values.js'

export const BATCH_FORMAT = 1

/** It holds only strings, numbers and booleans, so that any codec for plain objects can carry it. */
export interface Batch {
  /** The version of the format. */
  readonly $transactions: number
  /** The batch is void unless it is appended in this term, and the state still has this revision and `skippedAt`. */
  readonly term: Term
  readonly revision: number
  readonly skippedAt: LogIndex
  /** How long the batch's new idempotency keys are kept. */
  readonly ttlMs: number
  readonly addsData: boolean
  /** A `NewFields` in JSON; empty if there are none. */
  readonly fields: string
  /** A `BatchCalls` in JSON. */
  readonly calls: string
}

/**
 * The top-level fields that enter the log: their names, whether their values replace those that the state has, and an
 * encoded object of the values, which may lack some.
 */
export type NewFields = readonly [names: readonly string[], replaces: boolean, values: unknown]

/** The ids of the callers, and then their calls in the order in which they ran. */
export type BatchCalls = readonly [callers: readonly string[], calls: readonly StoredCall[]]

export type StoredCall = readonly [
  /** An index into the batch's callers. */
  caller: number,
  number: number,
  transaction: string,
  outcome: Outcome,
  /** The encoded result or error. */
  value: unknown,
  /** Null if nothing changed. */
  effects: unknown,
  /** Only for the first call with a key. */
  key?: string,
  fingerprint?: string,
]

export const OUTCOMES = { returned: 0, threw: 1, keyReused: 2 } as const
export type Outcome = (typeof OUTCOMES)[keyof typeof OUTCOMES]

/** The batches that this library has built, as opposed to an application's commands that look like one. */
const ownBatches = new WeakSet<object>()

export function createBatch(contents: Omit<Batch, '$transactions'>): Batch {
  const batch = { $transactions: BATCH_FORMAT, ...contents }
  ownBatches.add(batch)
  return batch
}

export function isOwnBatch(command: unknown): command is Batch {
  return isObject(command) && ownBatches.has(command)
}

/** A batch that is never valid, for trying a codec or `beforePropose`. Its text needs escapes and all of UTF-8. */
export const SAMPLE_BATCH: Batch = createBatch({
  term: 0,
  revision: 2 ** 40,
  skippedAt: 0,
  ttlMs: 1,
  addsData: false,
  fields: '',
  calls: '[["\\"\\n é € 𝄞"],[]]',
})

export function isBatch(command: unknown): command is Batch {
  return isObject(command) && Object.hasOwn(command, '$transactions')
}
