import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { LogBudget } from '../../../../src/node/log/log-budget.js'

const run = (first: number, last: number, sizeBytes: number) =>
  Array.from({ length: last - first + 1 }, (_, at) => {
    return { index: first + at, term: 1, type: 'command' as const, timestamp: 0, data: new Uint8Array(sizeBytes) }
  })

describe('LogBudget', () => {
  test("the byte limit on proposals covers queued proposals and a leader's unapplied entries, but any size is admitted when nothing is pending (H34)", () => {
    const budget = new LogBudget({ limits: { uncommittedBytes: 100 } })
    expect(budget.proposableBytes(true)).toBe(Number.POSITIVE_INFINITY)
    budget.addWaiting(30)
    budget.append(run(1, 4, 10))
    expect([budget.usedBytes(true), budget.proposableBytes(true), budget.proposableBytes(true, 50)]).toEqual([
      70, 30, 0,
    ])
    expect([budget.usedBytes(false), budget.proposableBytes(false)]).toEqual([30, 70])
    budget.removeWaiting(30)
    budget.applied(3)
    expect(budget.usedBytes(true)).toBe(40)
    budget.applied(4)
    expect(budget.usedBytes(true)).toBe(0)
  })

  test('entries that replace an uncommitted tail from before a restart count toward limits.uncommittedBytes', () => {
    const budget = new LogBudget({ limits: { uncommittedBytes: 100 } })
    budget.applied(10)
    budget.append(run(101, 101, 10))
    budget.append(run(11, 14, 10))
    expect([budget.receivableBytes(), budget.unappliedEntries]).toEqual([60, 4])
    budget.applied(14)
    expect(budget.usedBytes(true)).toBe(0)
  })

  test('the bytes of a partly applied batch of entries stop counting toward limits.uncommittedBytes when the rest of the batch is truncated', () => {
    const budget = new LogBudget({ limits: { uncommittedBytes: 256 } })
    budget.append(run(23, 31, 26))
    budget.persisted(31)
    budget.committed(25)
    budget.applied(25)
    budget.append(run(26, 27, 2))
    budget.persisted(27)
    expect(budget.receivableBytes()).toBe(Number.POSITIVE_INFINITY)
    expect(budget.usedBytes(true)).toBe(4)
    budget.applied(27)
    expect(budget.usedBytes(true)).toBe(0)
  })

  test('when a snapshot replaces the log, the old entries stop counting toward the backpressure limits on bytes and unapplied entries', () => {
    const budget = new LogBudget({ limits: { uncommittedBytes: 100 } })
    budget.append(run(1, 9, 10))
    budget.persisted(4)
    budget.committed(2)
    budget.reset(20)
    expect([budget.usedBytes(true), budget.receivableBytes(), budget.unappliedEntries]).toEqual([0, Infinity, 0])
    budget.append(run(21, 22, 10))
    expect([budget.usedBytes(true), budget.unappliedEntries]).toEqual([20, 2])
    budget.applied(22)
    expect(budget.usedBytes(true)).toBe(0)
  })

  test("a follower's persisted but uncommitted entries do not count toward limits.uncommittedBytes, since committing them may require more entries", () => {
    const budget = new LogBudget({ limits: { uncommittedBytes: 100 } })
    budget.append(run(1, 9, 10))
    expect(budget.receivableBytes()).toBe(10)
    budget.persisted(9)
    expect(budget.receivableBytes()).toBe(Number.POSITIVE_INFINITY)
    budget.append(run(10, 10, 10))
    expect([budget.receivableBytes(), budget.receivableBytes(20)]).toEqual([90, 70])
    budget.committed(9)
    expect(budget.receivableBytes()).toBe(0)
    budget.applied(9)
    expect(budget.receivableBytes()).toBe(90)
    budget.persisted(10)
    expect(budget.receivableBytes()).toBe(Number.POSITIVE_INFINITY)
  })

  test('entries that are committed before a follower has persisted them count once toward limits.uncommittedBytes', () => {
    const budget = new LogBudget({ limits: { uncommittedBytes: 100 } })
    budget.append(run(1, 3, 10))
    budget.append(run(4, 6, 10))
    budget.committed(6)
    expect(budget.receivableBytes()).toBe(40)
    budget.persisted(3)
    expect(budget.receivableBytes()).toBe(40)
    budget.applied(3)
    expect(budget.receivableBytes()).toBe(70)
  })

  test('entries truncated from the log stop counting toward limits.uncommittedBytes', () => {
    const budget = new LogBudget({ limits: { uncommittedBytes: 100 } })
    budget.append(run(1, 2, 10))
    budget.append(run(3, 4, 10))
    budget.persisted(4)
    budget.append(run(3, 3, 1))
    expect([budget.usedBytes(true), budget.receivableBytes()]).toEqual([21, 99])
    budget.append(run(2, 2, 1))
    expect(budget.usedBytes(true)).toBe(21)
    budget.applied(2)
    expect([budget.usedBytes(true), budget.receivableBytes()]).toEqual([0, Number.POSITIVE_INFINITY])
  })

  test('LogBudget never undercounts or leaks bytes under random appends, truncations and commits', async () => {
    const step = fc.record({
      back: fc.nat(4),
      count: fc.integer({ min: 1, max: 4 }),
      persist: fc.nat(5),
      commit: fc.nat(5),
    })
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 60 }), (steps) => {
        const budget = new LogBudget({ limits: { uncommittedBytes: 1e9 } })
        let last = 0
        let durable = 0
        let committed = 0
        let applied = 0
        for (const { back, count, persist, commit } of steps) {
          const first = Math.max(committed + 1, last + 1 - back)
          durable = Math.min(durable, first - 1)
          last = first + count - 1
          budget.append(run(first, last, 1))
          durable = Math.min(last, durable + persist)
          committed = Math.min(last, committed + commit)
          budget.persisted(durable)
          budget.committed(committed)
          applied = Math.max(applied, Math.min(durable, committed))
          budget.applied(applied)
          expect(budget.usedBytes(true)).toBeGreaterThanOrEqual(last - applied)
        }
        for (const reach of [(index: number) => budget.persisted(index), (index: number) => budget.committed(index)]) {
          reach(last)
        }
        budget.applied(last)
        expect([budget.usedBytes(true), budget.receivableBytes()]).toEqual([0, Number.POSITIVE_INFINITY])
      }),
    )
  })
})
