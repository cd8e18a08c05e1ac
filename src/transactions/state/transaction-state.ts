// The replicated side of transactions: applies batches to the state, and keeps the records that don't show in it. It
// computes the same on every member.
import type { LogIndex, Term } from '../../core/types.js'
import { RaftError } from '../../base/errors.js'
import type { ApplyContext } from '../../interfaces/state-machine.js'
import type { DecodedState } from '../../state-machines/state-snapshot.js'
import { applyEffects } from '../effects/apply-effects.js'
import { type Batch, BATCH_FORMAT, type BatchCalls, type Outcome } from './batch-format.js'
import { expireKeys, type KeyTable, storeKey } from './idempotency-keys.js'
import type { TopLevelFields } from './top-level-fields.js'

/** The layer's record. Snapshots store it, and every comparison hashes it. */
interface LayerRecord {
  /** The term of the last batch, even a void one; 0 before the first. */
  term: Term
  /** Counts the changes of the state since the first batch. */
  revision: number
  /** The index of the last batch whose effects didn't fit the state; 0 if there is none. */
  skippedAt: LogIndex
  /** The top-level fields that have entered the log. */
  fields: readonly string[]
  keyBytes: number
  /** The timestamp at which all expired keys were last removed. */
  expiredAt: number
}

/** What this member's caller learns from the log. */
export interface OutcomeListener {
  readonly id: string
  /** A first batch of this term is applied, so no earlier term's can follow. */
  onTerm(term: Term): void
  /** @param value - the parsed result or error */
  onOutcome(number: number, term: Term, outcome: Outcome, value: unknown): void
  /** The outcomes of some calls may have passed this member by. */
  onGap(cause: 'snapshot' | 'skip'): void
}

/** Keys are expired this rarely, because an iterator over a Map first passes all its deleted entries. */
export const EXPIRY_INTERVAL_MS = 1_000

export class TransactionState {
  readonly state: object
  readonly fields: TopLevelFields
  record: LayerRecord = emptyRecord()
  keys: KeyTable = new Map()
  /** Null unless a node runs. */
  listener: OutcomeListener | null = null
  /** The index of the last batch that wasn't void. It isn't replicated. */
  appliedAt: LogIndex = 0
  /** Set once `run` has migrated the state. A node that replayed the log on it would skip those migrations. */
  isMigratedByRun = false

  constructor(state: object, fields: TopLevelFields) {
    this.state = state
    this.fields = fields
  }

  /** Whether a batch has been applied. Until then there are no records, so that 0.2 can restore the snapshots. */
  get hasBegun(): boolean {
    return this.record.term > 0
  }

  /**
   * Applies a batch, and returns false if it is void.
   * @throws RaftError RAFT_VERSION
   */
  applyBatch(batch: Batch, context: ApplyContext): boolean {
    const { record, fields } = this
    if (batch.$transactions !== BATCH_FORMAT) {
      const text = `entry ${context.index} holds transactions in a newer format`
      throw new RaftError('RAFT_VERSION', `${text}: start this node with a newer helios-raft; its data is intact`)
    }
    if (record.term !== context.term) this.listener?.onTerm(context.term)
    record.term = context.term
    if (!this.isCurrent(batch, context.term)) return false
    this.appliedAt = context.index
    record.revision += 1
    const local = fields.unset.size > 0 ? fields.hideLocalValues() : null
    if (batch.fields !== '') record.fields = [...record.fields, ...fields.set(batch.fields)]
    if (!this.applyCalls(batch, context)) {
      // The leader's state differs from this one. Throwing could stop a healthy majority, so a comparison decides.
      record.skippedAt = context.index
      this.listener?.onGap('skip')
    }
    if (local !== null) fields.showLocalValues(local, record.fields)
    if (context.timestamp - record.expiredAt >= EXPIRY_INTERVAL_MS) this.#expireKeys(context.timestamp)
    return true
  }

  /** Whether the batch was computed on this state, by the leader that has appended it. */
  isCurrent({ term, revision, skippedAt }: Batch, entryTerm: Term): boolean {
    return term === entryTerm && revision === this.record.revision && skippedAt === this.record.skippedAt
  }

  /** Returns false if it has stopped at effects that don't fit. */
  applyCalls({ calls: text, ttlMs }: Batch, { term, timestamp }: ApplyContext): boolean {
    const { state, listener } = this
    const [callers, calls] = JSON.parse(text) as BatchCalls
    const ownCaller = listener === null ? -1 : callers.indexOf(listener.id)
    for (const [caller, number, , outcome, value, effects, key, fingerprint = ''] of calls) {
      if (effects !== null && !applyEffects(state, effects)) return false
      if (key !== undefined) {
        this.record.keyBytes += storeKey(this.keys, key, [timestamp + ttlMs, fingerprint, outcome, value])
      }
      if (caller === ownCaller) listener?.onOutcome(number, term, outcome, value)
    }
    return true
  }

  /**
   * Called when a command or a migration changes the state, which voids a batch in flight. Nothing is counted before
   * the first batch, because a member that restores a snapshot without records would count less than one that replays.
   */
  onChanged(): void {
    if (this.hasBegun) this.record.revision += 1
  }

  restore(stored: DecodedState): DecodedState['values'] | null {
    const [record = emptyRecord(), keys = new Map()] = stored.records as readonly [LayerRecord?, KeyTable?]
    this.record = record
    this.keys = keys
    this.listener?.onGap('snapshot')
    return this.fields.restore(stored)
  }

  /** Returns a function that puts back the current objects, which a restore replaces but doesn't change. */
  keep(): () => void {
    const { record, keys } = this
    const { unset } = this.fields
    return () => {
      this.record = record
      this.keys = keys
      this.fields.unset = unset
    }
  }

  /** Returns a function that brings back copies of the current records, as often as it is called. */
  capture(): () => void {
    const record = { ...this.record }
    const keys = new Map(this.keys)
    const { unset } = this.fields
    return () => {
      this.record = { ...record }
      this.keys = new Map(keys)
      this.fields.unset = unset
    }
  }

  #expireKeys(now: number): void {
    const { freedBytes, isDone } = expireKeys(this.keys, now)
    this.record.keyBytes -= freedBytes
    if (isDone) this.record.expiredAt = now
  }
}

function emptyRecord(): LayerRecord {
  return { term: 0, revision: 0, skippedAt: 0, fields: [], keyBytes: 0, expiredAt: 0 }
}
