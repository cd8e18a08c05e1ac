import { describe, expect, it } from 'vitest'
import type { CallRecord } from '../../../../src/testing/checkers/history.js'
import { checkLinearizability } from '../../../../src/testing/linearizability/check.js'
import { countHistory, countModel } from '../../../tools/src/sim/count-history.js'
import { runSeed } from '../../../tools/src/sim/run-seed.js'

function write(commandCount: number, outcome: CallRecord['outcome'], counts: readonly number[] = []): CallRecord {
  const commands = Array.from({ length: commandCount }, () => new Uint8Array(4))
  const output = counts.map((count) => ({ count }))
  return { client: 1, isRead: false, commands, invokedMs: 0, returnedMs: 5, outcome, output } as unknown as CallRecord
}

function read(count: number, atMs: number, isLocal = false): CallRecord {
  const times = { invokedMs: atMs, returnedMs: atMs + 1 }
  return { client: 2, isRead: true, ...times, outcome: 'ok', output: { count }, isLocal } as CallRecord
}

function verdictOf(...records: readonly CallRecord[]): string {
  const history = countHistory(records)
  return checkLinearizability(countModel(history), history).verdict
}

describe('countHistory', () => {
  it("the simulator's linearizability check lets a concurrent read see part of a batch of commands, but a later read must see the whole batch", () => {
    expect(verdictOf(write(2, 'ok', [1, 2]), read(0, 0), read(1, 2))).toBe('ok')
    expect(verdictOf(write(2, 'ok', [1, 2]), read(1, 6))).toBe('illegal')
  })

  it('the linearizability check of a simulated counter allows a local (non-linearizable) read to be stale', () => {
    expect(verdictOf(write(2, 'ok', [1, 2]), read(1, 6, true))).toBe('ok')
  })

  it.each(['unknown', 'open'] as const)(
    "the simulator's linearizability check lets each command of a batch with the outcome '%s' take effect later, but at most once",
    (outcome) => {
      expect(verdictOf(write(1, 'ok', [1]), write(3, outcome), read(1, 6), read(3, 9))).toBe('ok')
      expect(verdictOf(write(1, 'ok', [1]), write(3, outcome), read(5, 9))).toBe('illegal')
    },
  )

  it("the simulator's linearizability check fails if a rejected command takes effect", () => {
    expect(verdictOf(write(1, 'rejected'), read(1, 6))).toBe('illegal')
  })

  it("a simulation's client history is linearizable, and recording that history does not change the simulation", async () => {
    const { history = [], traceHash } = await runSeed(12n, { wantsHistory: true })
    expect(new Set(history.map(({ input }) => input.op))).toEqual(new Set(['get', 'add']))
    expect(checkLinearizability(countModel(history), history).verdict).toBe('ok')
    expect(traceHash).toBe((await runSeed(12n)).traceHash)
  })
})
