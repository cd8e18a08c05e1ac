// The checker of the `transactions` profile, on small histories that each break one rule.
import { describe, expect, it } from 'vitest'
import { ACCOUNTS, type BankState } from '../../../tools/src/transaction-profile/bank.js'
import type { CallRecord, Operation, Outcome } from '../../../tools/src/transaction-profile/call-record.js'
import { checkHistory } from '../../../tools/src/transaction-profile/history-checker.js'

const TTL_MS = 100
const UNKNOWN: Outcome = { type: 'unknown', code: 'RAFT_TIMEOUT' }
const REJECTED: Outcome = { type: 'rejected', code: 'RAFT_TIMEOUT' }

/** Each transfer moves one cent from ann to bob. */
function transfer(operation: number, key: string | null = null): Operation {
  return { bank: 'north', name: 'transfer', input: { operation, from: 'ann', to: 'bob', cents: 1 }, key }
}

function accountsAt(position: number): BankState['books']['accounts'] {
  const changes = { ann: -position, bob: position, eve: 0 }
  return new Map(
    ACCOUNTS.map((name) => [name, { cents: 10 + changes[name], debitCount: name === 'ann' ? position : 0 }]),
  )
}

function answer(operation: number, position: number, run = `run-${position}`) {
  return { operation, run, fee: 0, position, cents: 10 - position }
}

const returned = (operation: number, position: number): Outcome => ({
  type: 'returned',
  answer: answer(operation, position),
})

const threw = (operation: number, run: string): Outcome => ({
  type: 'threw',
  name: 'Unlucky',
  answer: answer(operation, 0, run),
})

function read(position: number, accounts = accountsAt(position)): Outcome {
  return { type: 'read', reading: { position, openingCents: 10, accounts } }
}

function call(
  operation: Operation | null,
  outcome: Outcome | null,
  span: readonly [number, number],
  node = 'n1',
): CallRecord {
  const [invokedAt, returnedAt] = span
  return { bank: 'north', operation, node, incarnation: 1, invokedAt, returnedAt, outcome, isFromDamaged: false }
}

/** Returns the first check that fails, for a journal with these operations, whose runs are `gapMs` apart. */
function check(operations: readonly number[], calls: readonly CallRecord[], gapMs = 1): string | undefined {
  const journal = operations.map((operation, position) => ({ operation, run: `run-${position}`, fee: 0 }))
  const state = { books: { openingCents: 10, motto: '', accounts: accountsAt(journal.length) }, journal }
  const runTimes = new Map([0, 1].map((position) => [`run-${position}`, position * gapMs]))
  const failed: string[] = []
  checkHistory({ calls, state, ttlMs: TTL_MS, runTimes }, { fail: (name) => failed.push(name), count: () => {} })
  return failed[0]
}

describe('the history checker of transactions', () => {
  it('an unknown call may have no effect or one, and an acknowledged call needs exactly one', () => {
    const unknown = [call(transfer(1), UNKNOWN, [1, 2])]
    const acknowledged = [call(transfer(1), returned(1, 0), [1, 2])]
    const journals = [[], [1], [1, 1]]
    expect(journals.map((journal) => check(journal, unknown))).toEqual([undefined, undefined, 'call-count'])
    expect(journals.map((journal) => check(journal, acknowledged))).toEqual(['call-count', undefined, 'call-count'])
  })

  it.each([REJECTED, threw(1, 'run-0')])('a call with the outcome $type must have no effect', (outcome) => {
    const calls = [call(transfer(1), outcome, [1, 2])]
    expect([check([], calls), check([1], calls)]).toEqual([undefined, 'call-count'])
  })

  it("an answer must be the call's own, and a read must show the accounts at its position", () => {
    expect(check([1], [call(transfer(1), UNKNOWN, [1, 2]), call(transfer(2), returned(1, 0), [3, 4])])).toBe(
      'call-result',
    )
    expect(check([1], [call(transfer(1), UNKNOWN, [1, 2]), call(null, read(1, accountsAt(0)), [3, 4])])).toBe(
      'read-value',
    )
  })

  it.each([
    ['read', null, read(0)],
    ['error', transfer(2), threw(2, 'run-x')],
  ] as const)('a stale %s is legal only if it overlaps the write that it misses', (_, operation, outcome) => {
    const withInvocation = (invokedAt: number) =>
      check([1], [call(transfer(1), returned(1, 0), [1, 3]), call(operation, outcome, [invokedAt, 5], 'n2')])
    expect([2, 4].map(withInvocation)).toEqual([undefined, 'linearizability'])
  })

  it('a read must not see an unknown call that began after it', () => {
    expect(check([1], [call(null, read(1), [1, 2]), call(transfer(1), UNKNOWN, [3, 4])])).toBe('linearizability')
  })

  it('overlapping calls may swap only if they were made on different processes', () => {
    const withSecondOn = (node: string) =>
      check([2, 1], [call(transfer(1), returned(1, 1), [1, 4]), call(transfer(2), returned(2, 0), [2, 3], node)])
    expect(['n2', 'n1'].map(withSecondOn)).toEqual([undefined, 'call-order'])
  })

  it('a key may have a second effect, or a second outcome, only after its time', () => {
    const operation = transfer(1, 'key')
    const retried = [call(operation, UNKNOWN, [1, 2]), call(operation, returned(1, 1), [3, 4])]
    expect([TTL_MS - 1, TTL_MS].map((gapMs) => check([1, 1], retried, gapMs))).toEqual(['call-count', undefined])
    const failed = [call(operation, threw(1, 'run-0'), [1, 2]), call(operation, threw(1, 'run-1'), [3, 4])]
    expect([TTL_MS - 1, TTL_MS].map((gapMs) => check([], failed, gapMs))).toEqual(['call-count', undefined])
  })

  it('RAFT_KEY_REUSED needs an earlier call with that key and another input', () => {
    const after = (first: Operation, second: Operation) =>
      check([], [call(first, UNKNOWN, [1, 2]), call(second, { type: 'keyReused' }, [3, 4])])
    const operation = transfer(1, 'key')
    expect([after(operation, transfer(2, 'key')), after(operation, operation)]).toEqual([undefined, 'call-error'])
  })
})
