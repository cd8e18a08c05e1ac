// Checks the calls of one bank against its final state. The journal gives the order of all effects, and a model replays
// it. Each answer names a position in that order, so linearizability needs no search.
import { isDeepStrictEqual } from 'node:util'
import type { Check } from '../../../../dist/testing/checkers/checks.js'
import {
  type Account,
  type AccountName,
  ACCOUNTS,
  type Answer,
  type BankState,
  type JournalLine,
  MIGRATION_CENTS,
  STAMPS,
} from './bank.js'
import { type CallRecord, describeCall, type Operation, type Reading } from './call-record.js'

export interface BankHistory {
  /** In call order. */
  readonly calls: readonly CallRecord[]
  /** The final state, of a member whose release has the most fields. */
  readonly state: BankState
  readonly ttlMs: number
  /** The log time of the first committed batch that holds each run. */
  readonly runTimes: ReadonlyMap<string, number>
}

export interface Findings {
  fail(check: Check, problem: string): void
  count(bucket: string): void
}

type Accounts = ReadonlyMap<AccountName, Account>

/** A moment at which a call took effect or saw the state. */
interface Point {
  /** Twice the length of the journal, plus one if the call has added the next line. */
  readonly order: number
  readonly invokedAt: number
  readonly returnedAt: number
  readonly call: CallRecord
}

export function checkHistory(history: BankHistory, findings: Findings): void {
  new HistoryChecker(history, findings).check()
}

class HistoryChecker {
  readonly #history: BankHistory
  readonly #findings: Findings
  /** The calls of each operation that may have taken effect, in call order. */
  readonly #attempts: ReadonlyMap<number | undefined, readonly CallRecord[]>
  /** The model's accounts before each line of the journal, and at its end. */
  readonly #accountsAt: Accounts[] = []
  readonly #points: Point[] = []

  constructor(history: BankHistory, findings: Findings) {
    this.#history = history
    this.#findings = findings
    const accepted = history.calls.filter(
      ({ outcome }) => outcome?.type !== 'rejected' && outcome?.type !== 'keyReused',
    )
    this.#attempts = Map.groupBy(accepted, ({ operation }) => operation?.input.operation)
  }

  check(): void {
    if (!this.#checkCounts()) return
    this.#replay()
    for (const call of this.#history.calls) {
      const { outcome } = call
      if (outcome?.type === 'read') this.#checkRead(call, outcome.reading)
      else if (outcome !== null && 'answer' in outcome) this.#checkAnswer(call, outcome.answer)
    }
    const byKey = Map.groupBy(this.#history.calls, ({ operation }) => operation?.key ?? null)
    for (const [key, calls] of byKey) if (key !== null) this.#checkKey(key, calls)
    this.#checkCallOrder(byKey)
    this.#checkRealTime()
  }

  /** Returns whether each line of the journal has a call of its own that may have taken effect. */
  #checkCounts(): boolean {
    const { calls, state } = this.#history
    const linesOf = Map.groupBy(state.journal, ({ operation }) => operation)
    for (const [number, { length }] of linesOf) {
      if (number === null || length <= (this.#attempts.get(number)?.length ?? 0)) continue
      const own = calls.filter(({ operation }) => operation?.input.operation === number).map(describeCall)
      this.#findings.fail('call-count', `the operation ${number} has ${length} effects after ${own.join(', and ')}`)
      return false
    }
    for (const { operation, outcome } of calls) {
      if (outcome?.type !== 'unknown' || operation?.key !== null || operation.name === 'inquire') continue
      this.#findings.count(linesOf.has(operation.input.operation) ? 'unknown.tookEffect' : 'unknown.hadNoEffect')
    }
    return true
  }

  #replay(): void {
    const { state } = this.#history
    const names: string[] = []
    let accounts = openingAccounts(state.books.openingCents)
    for (const [position, line] of state.journal.entries()) {
      const call = line.operation === null ? undefined : this.#attempts.get(line.operation)?.[0]
      const operation = call?.operation ?? null
      this.#accountsAt.push(accounts)
      accounts = accountsAfter(accounts, operation, line)
      if (call === undefined || operation === null) continue
      names.push(operation.name)
      this.#points.push({ order: 2 * position + 1, invokedAt: call.invokedAt, returnedAt: Infinity, call })
      if (accounts.values().some(({ cents }) => cents < 0)) {
        this.#findings.fail('call-result', `${describeCall(call)} has overdrawn an account`)
      }
    }
    this.#accountsAt.push(accounts)
    const areStampsRight = STAMPS.every((stamp) => {
      const counter = state[stamp]
      return (counter ? counter.count - counter.initial : 0) === names.filter((name) => name === stamp).length
    })
    if (!areStampsRight || !isDeepStrictEqual(accounts, state.books.accounts)) {
      this.#findings.fail('call-result', 'the final state differs from what its journal gives')
    }
    if (STAMPS.some((stamp) => names.includes(stamp))) this.#findings.count('newField')
  }

  #checkRead(call: CallRecord, { position, openingCents, accounts }: Reading): void {
    // Until the log has set a field, a read sees the member's own initial value.
    const due = position === 0 ? openingAccounts(openingCents) : this.#accountsAt[position]
    const isRight = call.isFromDamaged
      ? ACCOUNTS.every((name) => accounts.get(name)?.cents === due?.get(name)?.cents)
      : isDeepStrictEqual(accounts, due)
    if (!isRight) this.#findings.fail('read-value', `${describeCall(call)} saw other accounts than the journal gives`)
    this.#points.push({ order: 2 * position, invokedAt: call.invokedAt, returnedAt: call.returnedAt, call })
  }

  #checkAnswer(call: CallRecord, answer: Answer): void {
    const { journal } = this.#history.state
    const { input } = call.operation as Operation
    const { operation, run, fee, position, cents } = answer
    const fail = (check: Check, problem: string): void => this.#findings.fail(check, `${describeCall(call)} ${problem}`)
    if (operation !== input.operation) return fail('call-result', "got another call's answer")
    if (!hasEffect(call)) {
      if (journal.some((line) => line.run === run)) fail('call-count', 'has changed the state')
    } else if (!isDeepStrictEqual(journal[position], { operation, run, fee })) {
      fail('call-count', 'was acknowledged, but the journal lacks it at that position')
    }
    const dueCents = this.#accountsAt[position]?.get(input.from)?.cents
    if (cents !== dueCents) fail('call-result', `saw another balance than the journal gives, which is ${dueCents}`)
    const isOverdrawn = call.outcome?.type === 'threw' && call.outcome.name === 'Overdrawn'
    if (isOverdrawn && cents >= input.cents + fee) fail('call-result', 'threw without a cause')
    // A kept outcome may be that of any earlier call of the operation.
    const { invokedAt } = this.#attempts.get(operation)?.[0] ?? call
    this.#points.push({ order: orderOf(call, answer), invokedAt, returnedAt: call.returnedAt, call })
  }

  /** A key has one run, whose outcome all its calls share, until it expires. */
  #checkKey(key: string, calls: readonly CallRecord[]): void {
    const { state, runTimes, ttlMs } = this.#history
    const numbers = new Set(calls.map(({ operation }) => operation?.input.operation ?? null))
    const answered = calls.filter((call) => answerOf(call) !== null)
    const byRun = Map.groupBy(answered, (call) => answerOf(call)?.run as string)
    const effects = state.journal.filter(({ operation }) => numbers.has(operation)).map(({ run }) => run)
    const times = [...new Set([...effects, ...byRun.keys()])].map((run) => runTimes.get(run) ?? Number.NaN)
    const fail = (check: Check, problem: string): void =>
      this.#findings.fail(check, `the key ${key} ${problem}: ${calls.map(describeCall).join(', and ')}`)
    for (const [at, time] of times.sort((one, other) => one - other).entries()) {
      if (at === 0) continue
      const gapMs = time - (times[at - 1] as number)
      if (gapMs >= ttlMs) this.#findings.count('key.expired')
      else fail('call-count', `has two runs within ${gapMs} ms`)
    }
    for (const [first, ...others] of byRun.values()) {
      for (const other of others) {
        if (!isDeepStrictEqual(other.outcome, first?.outcome)) fail('call-result', 'has two outcomes of one run')
        this.#findings.count(other.outcome?.type === 'threw' ? 'key.keptError' : 'key.keptResult')
        if (other.node !== first?.node) this.#findings.count('key.keptElsewhere')
      }
    }
    for (const { operation, outcome, returnedAt } of calls) {
      const isRival = (other: CallRecord): boolean =>
        other.operation !== operation && other.invokedAt < returnedAt && other.outcome?.type !== 'rejected'
      if (outcome?.type === 'keyReused' && !calls.some(isRival)) fail('call-error', 'was not used by another operation')
    }
  }

  /** Two calls of one process, neither of which has failed, take effect in call order. */
  #checkCallOrder(byKey: ReadonlyMap<string | null, readonly CallRecord[]>): void {
    const latest = new Map<string, { readonly call: CallRecord; readonly order: number }>()
    for (const call of this.#history.calls) {
      const answer = answerOf(call)
      const key = call.operation?.key ?? null
      const mayBeKept = key !== null && byKey.get(key)?.length !== 1
      if (answer === null || mayBeKept || call.operation?.name === 'deposit') continue
      const process = `${call.node} ${call.incarnation}`
      const earlier = latest.get(process)
      const order = orderOf(call, answer)
      if (earlier !== undefined && order < earlier.order) {
        this.#findings.fail('call-order', `${describeCall(call)} has overtaken ${describeCall(earlier.call)}`)
      }
      latest.set(process, { call, order })
    }
  }

  #checkRealTime(): void {
    /** Of the points that don't precede the current one, the one that returned first. */
    let first: Point | null = null
    // Among points of one order, the later invocations come first, so that none is held against an equal one.
    const points = this.#points.toSorted((one, other) => other.order - one.order || other.invokedAt - one.invokedAt)
    for (const point of points) {
      if (first !== null && first.returnedAt < point.invokedAt) {
        const problem = `${describeCall(point.call)} began after ${describeCall(first.call)} had returned`
        return this.#findings.fail('linearizability', `${problem}, but precedes it`)
      }
      if (first === null || point.returnedAt < first.returnedAt) first = point
    }
  }
}

function answerOf({ outcome }: CallRecord): Answer | null {
  return outcome !== null && 'answer' in outcome ? outcome.answer : null
}

function hasEffect({ operation, outcome }: CallRecord): boolean {
  return outcome?.type === 'returned' && operation?.name !== 'inquire'
}

function orderOf(call: CallRecord, { position }: Answer): number {
  return 2 * position + (hasEffect(call) ? 1 : 0)
}

function openingAccounts(cents: number): Accounts {
  return new Map(ACCOUNTS.map((name) => [name, { cents, debitCount: 0 }]))
}

/** @param operation - null for a migration */
function accountsAfter(before: Accounts, operation: Operation | null, { fee }: JournalLine): Accounts {
  const changeOf = (name: AccountName, { cents, debitCount }: Account): Account => {
    if (operation === null) return { cents: cents + MIGRATION_CENTS, debitCount }
    const { input } = operation
    const isDebited = operation.name === 'transfer' && name === input.from
    const isCredited = (operation.name === 'transfer' || operation.name === 'deposit') && name === input.to
    return {
      cents: cents + (isCredited ? input.cents : 0) - (isDebited ? input.cents + fee : 0),
      debitCount: debitCount + Number(isDebited),
    }
  }
  return new Map(before.entries().map(([name, account]) => [name, changeOf(name, account)]))
}
