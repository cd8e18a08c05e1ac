// Checks the calls of transactions against the committed batches, which give the order and the outcome of every call. So
// no model is needed. The history is linearizable if that order respects real time, each client got the logged outcome,
// and each transaction ran on the state that the calls before it left (the last is in serial-runs.ts).
import { isDeepStrictEqual } from 'node:util'
import type { LogIndex } from '../../core/types.js'
import type { ApplyContext } from '../../interfaces/state-machine.js'
import { type Batch, type BatchCalls, type Outcome, OUTCOMES } from '../../transactions/state/batch-format.js'
import { transactionErrorOf } from '../../transactions/transaction-error.js'
import { decodeValue } from '../../transactions/values/value-text.js'
import { printPair } from '../states/difference.js'
import type { Check } from './checks.js'
import type { CallRecord } from './history.js'
import type { Invariants } from './invariants.js'

/** A call that a node has accepted. */
export interface SentCall {
  readonly record: CallRecord
  /** What a message calls it, such as `transfer({ cents: 1 })`. */
  readonly text: string
  readonly key: string | undefined
  /** Whether the client got an outcome from the log: a result, the transaction's error, or a reused key. */
  isAnswered: boolean
}

/** A call in a committed batch that wasn't void. */
interface LoggedCall {
  readonly index: LogIndex
  readonly timestamp: number
  readonly ttlMs: number
  readonly outcome: Outcome
  /** The encoded result or error. */
  readonly value: string
  /** Whether it has effects, or stores its key. Otherwise it may repeat the outcome of its key. */
  readonly hasRun: boolean
}

/** A leader expires keys by its estimate of the next entry's timestamp, so a key this close to its end proves nothing. */
const EXPIRY_SLACK_MS = 1_000

/** The calls of one state machine with transactions, or of one such part, in the whole cluster. */
export class CallLog {
  readonly #invariants: Invariants
  /** Both by caller and number. */
  readonly #sent = new Map<string, SentCall>()
  readonly #logged = new Map<string, LoggedCall>()
  readonly #firstOfKey = new Map<string, LoggedCall>()
  #lastIndex: LogIndex = 0

  constructor(invariants: Invariants) {
    this.#invariants = invariants
  }

  /** Records a call, and returns its id. */
  sent(caller: string, number: number, call: SentCall): string {
    const id = idOf(caller, number)
    this.#sent.set(id, call)
    return id
  }

  hasKey(caller: string, number: number): boolean {
    return this.#sent.get(idOf(caller, number))?.key !== undefined
  }

  /** Called by each node before it applies the calls of a batch that isn't void. */
  applies({ calls: text, ttlMs }: Batch, { index, timestamp }: ApplyContext): void {
    if (index <= this.#lastIndex) return
    this.#lastIndex = index
    const [callers, calls] = JSON.parse(text) as BatchCalls
    for (const [caller, number, transaction, outcome, value, effects, key] of calls) {
      const id = idOf(callers[caller] ?? '', number)
      const call = this.#sent.get(id)
      if (call === undefined) {
        return this.#invariants.fail('call-count', `entry ${index} holds a call of ${transaction} that no client made`)
      }
      const earlier = this.#logged.get(id)
      if (earlier !== undefined) {
        this.#fail('call-count', call, `it took effect twice, at ${earlier.index} and ${index}`)
      }
      const hasRun = effects !== null || key !== undefined
      const logged = { index, timestamp, ttlMs, outcome, value: JSON.stringify(value), hasRun }
      this.#logged.set(id, logged)
      if (call.key !== undefined) this.#checkKey(call, call.key, logged)
    }
  }

  /**
   * Checks what a client got, and returns the index of its call; 0 if it isn't in the log.
   * @param value - the result, or the error
   */
  answered(id: string, outcome: Outcome, value: unknown): LogIndex {
    const call = this.#sent.get(id) as SentCall
    const logged = this.#logged.get(id)
    call.isAnswered = true
    if (logged === undefined) {
      this.#fail('call-count', call, 'it was answered, but no committed batch holds it')
      return 0
    }
    const { floor } = call.record
    if (logged.index <= floor) {
      const problem = `it stands at ${logged.index}, but ${floor} was known before it began`
      this.#fail('linearizability', call, `the history is not linearizable: ${problem}`)
    }
    const answers = [comparable(outcome, value), comparable(logged.outcome, valueOf(logged))] as const
    if (!isDeepStrictEqual(...answers)) {
      const [got, expected] = printPair(answers)
      const problem = `it got ${got}, but its outcome at ${logged.index} is ${expected}`
      this.#fail('linearizability', call, `the history is not linearizable: ${problem}`)
    }
    return logged.index
  }

  /** Checks at the end of the run that no rejected call took effect. */
  checkRejections(): void {
    for (const [id, { index }] of this.#logged) {
      const call = this.#sent.get(id) as SentCall
      if (call.record.outcome !== 'rejected' || call.isAnswered) continue
      this.#fail('call-count', call, `it was rejected with ${call.record.errorCode}, but took effect at ${index}`)
    }
  }

  #checkKey(call: SentCall, key: string, logged: LoggedCall): void {
    const first = this.#firstOfKey.get(key)
    if (first === undefined || logged.timestamp + EXPIRY_SLACK_MS >= first.timestamp + first.ttlMs) {
      if (logged.hasRun) this.#firstOfKey.set(key, logged)
    } else if (logged.hasRun) {
      const problem = `it took effect twice with one idempotency key, at ${first.index} and ${logged.index}`
      this.#fail('call-count', call, problem)
    } else if (logged.outcome !== OUTCOMES.keyReused) {
      if (logged.outcome === first.outcome && logged.value === first.value) return
      this.#fail(
        'call-result',
        call,
        `its outcome at ${logged.index} is not the one that its key got at ${first.index}`,
      )
    }
  }

  #fail(check: Check, { record, text }: SentCall, problem: string): void {
    this.#invariants.fail(check, `call ${record.number} (${text} on ${record.node}): ${problem}`)
  }
}

function idOf(caller: string, number: number): string {
  return `${caller} ${number}`
}

function valueOf({ outcome, value }: LoggedCall): unknown {
  return outcome === OUTCOMES.threw ? transactionErrorOf(JSON.parse(value)) : decodeValue(value)
}

/** Returns an outcome as plain data, which a message can print on one line. */
function comparable(outcome: Outcome, value: unknown): unknown {
  if (outcome === OUTCOMES.returned) return { result: value }
  if (outcome === OUTCOMES.keyReused) return 'RAFT_KEY_REUSED'
  return { error: String(value), fields: Object.fromEntries(Object.entries(value as Error)) }
}
