// Tests the history checker of `npm run chaos` on histories with known verdicts.
import { expect, test } from 'vitest'
import { type FinalData, checkHistory } from './src/checker/check-history.js'
import type { ChaosInput, ChaosOperation, ChaosOutput } from './src/checker/operations.js'

const NONE = { illegal: 0, lost: 0, undecided: 0 }

let clock = 0

/** Returns a successful operation that completes before the next one starts. */
function done(input: ChaosInput, output: ChaosOutput): ChaosOperation {
  const invokedMs = clock++
  return { client: 1, node: 'node-1', input, invokedMs, returnedMs: clock++, outcome: 'ok', output }
}

function unknown(input: ChaosInput): ChaosOperation {
  const returnedMs = Number.POSITIVE_INFINITY
  return { client: 2, node: 'node-2', input, invokedMs: clock++, returnedMs, outcome: 'unknown' }
}

function inTheEnd(values: Readonly<Record<string, string>>): FinalData {
  return { node: 'node-3', atMs: clock + 1_000, values: new Map(Object.entries(values)) }
}

const set = { op: 'set', key: 'k', value: 'v' } as const
const get = { op: 'get', key: 'k' } as const
const add = { op: 'add', key: 'n', by: 1 } as const
const swap = {
  op: 'transaction',
  group: 'g',
  expects: { a: null },
  steps: [
    { op: 'set', key: 'a', value: 'x' },
    { op: 'get', key: 'b' },
  ],
} as const

test("the history checker accepts a linearizable history that matches the nodes' final state", () => {
  const history = [done(set, 'OK'), done(get, 'v'), unknown(add), done(add, 1), done(swap, ['OK', null])]
  for (const n of ['1', '2']) expect(checkHistory(history, [inTheEnd({ k: 'v', n, a: 'x' })])).toMatchObject(NONE)
})

test('the history checker detects a stale read', () => {
  const verdict = checkHistory([done(set, 'OK'), done(get, null)], [])
  expect(verdict).toMatchObject({ ...NONE, illegal: 1 })
  expect(verdict.failures[0]).toContain('get k')
})

test('the history checker detects acknowledged writes missing from the final state, and a write applied twice', () => {
  const history = [done(set, 'OK'), unknown(add), done(add, 1), done(swap, ['OK', null])]
  expect(checkHistory(history, [inTheEnd({ n: '3' })])).toMatchObject({ ...NONE, lost: 3 })
})

test('the history checker detects a transaction that ignored its precondition, and one that was not atomic', () => {
  expect(checkHistory([done(swap, ['OK', null]), done(swap, ['OK', null])], [])).toMatchObject({ ...NONE, illegal: 1 })
  expect(checkHistory([done(swap, null)], [])).toMatchObject({ ...NONE, illegal: 1 })
  const look = { ...swap, expects: {}, steps: [{ op: 'get', key: 'a' }] } as const
  expect(checkHistory([done(swap, ['OK', null]), done(look, [null])], [])).toMatchObject({ ...NONE, illegal: 1 })
  expect(checkHistory([unknown(swap), done(look, [null]), done(look, ['x'])], [])).toMatchObject(NONE)
})
