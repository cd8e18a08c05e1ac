// Runs requests on one draft of the state, and collects their outcomes and effects as one batch.
import type { Term } from '../../core/types.js'
import type { Refusal, Request } from '../calls/messages.js'
import { Draft, type Effects } from '../effects/draft.js'
import { excessBytesOf, MAX_BYTES_PER_CHARACTER } from '../limits.js'
import { type Batch, createBatch, type Outcome, OUTCOMES } from '../state/batch-format.js'
import { bytesOfKey, type KeptOutcome, outcomeOfKey, STORED_OVERHEAD_LENGTH } from '../state/idempotency-keys.js'
import type { TransactionState } from '../state/transaction-state.js'
import { encodeError, reviveError } from '../values/error-text.js'
import type { QueuedRequest } from './queued-request.js'
import { effectsTooLarge, keysFull, ranTooLong, unfitEffects, unknownTransaction, visitedTooMuch } from './refusals.js'
import type { TransactionTable } from './transaction-table.js'

export interface KeySettings {
  readonly ttlMs: number
  readonly maxBytes: number
}

export interface BatchRules {
  readonly term: Term
  readonly keys: KeySettings
  readonly maxCallBytes: number
  /** The log time by which keys have expired. */
  readonly logTime: number
  /** The time limit of a resent call, in ms; null if there is none. */
  readonly resentLimitMs: number | null
  /** Set while the disks are nearly full: the refusal of each call whose effects add data. */
  readonly noSpace: Refusal | null
  /** Whether a batch has lately had the chance to remove expired keys. */
  readonly areKeysSwept: boolean
}

/** `later` means that the request must wait for the next batch. */
export type Verdict = 'added' | 'later' | Refusal

interface Answer {
  readonly outcome: Outcome
  readonly value: string
  readonly effects: Effects | null
  readonly isFirstOfKey: boolean
}

/** Small calls share a batch up to this many characters. */
const BATCH_LENGTH = 256 * 1024

export class BatchBuilder {
  /** The requests that have been added, in order. */
  readonly added: QueuedRequest[] = []
  /** Set if the draft has refused effects, and so can't be trusted any more. */
  isBroken = false
  readonly #replicated: TransactionState
  readonly #table: TransactionTable
  readonly #rules: BatchRules
  readonly #draft: Draft
  readonly #maxLength: number
  readonly #callers: string[] = []
  readonly #newKeys = new Map<string, KeptOutcome>()
  readonly #calls: string[] = []
  /** The characters of the callers and the calls. */
  #length = 0
  #keyBytes = 0
  #addsData = false

  constructor(replicated: TransactionState, table: TransactionTable, rules: BatchRules) {
    this.#replicated = replicated
    this.#table = table
    this.#rules = rules
    this.#draft = new Draft(replicated.state)
    this.#maxLength = Math.min(BATCH_LENGTH, rules.maxCallBytes / MAX_BYTES_PER_CHARACTER)
  }

  /** Whether another request is worth running. */
  get hasRoom(): boolean {
    return this.#length < this.#maxLength && this.added[0]?.runsAlone !== true && !this.isBroken
  }

  /** Runs a request. Unless it is added, it leaves no trace. */
  add(queued: QueuedRequest): Verdict {
    const { request, caller } = queued
    const { transaction, key, fingerprint } = request
    if (queued.runsAlone && this.added.length > 0) return 'later'
    const answer = this.#keptAnswerOf(request) ?? this.#run(request)
    if ('code' in answer) return answer
    const { outcome, value, effects } = answer
    const newKey = answer.isFirstOfKey ? key : null
    const keyBytes = newKey === null ? 0 : bytesOfKey(newKey, value) + STORED_OVERHEAD_LENGTH
    const known = this.#callers.indexOf(caller)
    const text = textOf(known < 0 ? this.#callers.length : known, request, answer)
    const objection = this.#checkKeys(keyBytes) ?? this.#checkSize(transaction, known < 0 ? caller + text : text)
    if (objection !== null) return objection
    if (effects?.addsData === true && this.#rules.noSpace !== null) return this.#rules.noSpace
    if (effects !== null && !this.#accept(effects)) return unfitEffects(transaction)
    if (newKey !== null) this.#newKeys.set(newKey, { fingerprint, outcome, value })
    if (known < 0) {
      this.#callers.push(caller)
      this.#length += JSON.stringify(caller).length + 1
    }
    this.#keyBytes += keyBytes
    this.#addsData ||= effects?.addsData === true
    this.#calls.push(text)
    this.#length += text.length + 1
    this.added.push(queued)
    return 'added'
  }

  /** @param fields - the JSON of the top-level fields that enter the log; empty if there are none */
  finish(fields: string): Batch {
    const { revision, skippedAt } = this.#replicated.record
    return createBatch({
      term: this.#rules.term,
      revision,
      skippedAt,
      ttlMs: this.#rules.keys.ttlMs,
      addsData: this.#addsData,
      fields,
      calls: `[${JSON.stringify(this.#callers)},[${this.#calls.join()}]]`,
    })
  }

  /** Even a kept outcome goes through the log, because this batch or this leader may not last. */
  #keptAnswerOf({ key, fingerprint }: Request): Answer | undefined {
    if (key === null) return undefined
    const kept = this.#newKeys.get(key) ?? outcomeOfKey(this.#replicated.keys, key, this.#rules.logTime)
    if (kept === undefined) return undefined
    const { outcome, value } = kept.fingerprint === fingerprint ? kept : { outcome: OUTCOMES.keyReused, value: 'null' }
    return { outcome, value, effects: null, isFirstOfKey: false }
  }

  #run({ transaction, input, key, isResent }: Request): Answer | Refusal {
    if (!this.#table.has(transaction)) return unknownTransaction(transaction)
    const limitMs = isResent ? this.#rules.resentLimitMs : null
    const result = this.#table.run(this.#draft, transaction, input, limitMs)
    const isFirstOfKey = key !== null
    switch (result.kind) {
      case 'returned':
        return { outcome: OUTCOMES.returned, value: result.value, effects: result.effects, isFirstOfKey }
      case 'threw':
        return { outcome: OUTCOMES.threw, value: this.#fitError(result.value), effects: null, isFirstOfKey }
      case 'visitedTooMuch':
        return visitedTooMuch(transaction)
      case 'timedOut':
        return ranTooLong(transaction, limitMs as number)
    }
  }

  /** Under a small `commandBytes`, an error loses its stack and then its fields, so that it still reaches the caller. */
  #fitError(text: string): string {
    // The rest is for the call's key, and for a codec's escapes.
    const maxBytes = this.#rules.maxCallBytes / 2
    if (excessBytesOf(text, maxBytes) === null) return text
    const { name, message, fields } = reviveError(JSON.parse(text))
    const head = { name, stack: '', message: message.slice(0, maxBytes / (2 * MAX_BYTES_PER_CHARACTER)) }
    const withFields = encodeError({ ...fields, ...head })
    return excessBytesOf(withFields, maxBytes) === null ? withFields : encodeError(head)
  }

  #checkKeys(newBytes: number): Verdict | null {
    const { keys, areKeysSwept } = this.#rules
    if (newBytes === 0 || this.#replicated.record.keyBytes + this.#keyBytes + newBytes <= keys.maxBytes) return null
    return areKeysSwept ? keysFull(keys.maxBytes) : 'later'
  }

  #checkSize(transaction: string, text: string): Verdict | null {
    if (this.#length + text.length <= this.#maxLength) return null
    const { maxCallBytes } = this.#rules
    const bytes = excessBytesOf(text, maxCallBytes)
    if (bytes !== null) return effectsTooLarge(transaction, bytes, maxCallBytes)
    return this.added.length > 0 ? 'later' : null
  }

  #accept(effects: Effects): boolean {
    try {
      this.#draft.accept(effects)
    } catch {
      this.isBroken = true
    }
    return !this.isBroken
  }
}

/** Returns the JSON of a `StoredCall`. */
function textOf(caller: number, request: Request, { outcome, value, effects, isFirstOfKey }: Answer): string {
  const { number, transaction, key, fingerprint } = request
  const ofKey = isFirstOfKey ? `,${JSON.stringify(key)},"${fingerprint}"` : ''
  return `[${caller},${number},${JSON.stringify(transaction)},${outcome},${value},${effects?.text ?? 'null'}${ofKey}]`
}
