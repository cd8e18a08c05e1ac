import { describe, expect, it } from 'vitest'
import type { CoreEvent, CoreView, Output } from '../../../../src/core/index.js'
import { LogTimeChecker } from '../../../../src/testing/checkers/log-time-checker.js'

const HOUR = 3_600_000

/** Feeds entries given as [leader's clock, timestamp], all in one term after its no-op. Returns the last violation. */
function verdictOn(...entries: readonly (readonly [now: number, timestamp: number])[]): string | null {
  const watch = new LogTimeChecker()
  const state = { role: 'leader', currentTerm: 3 } as CoreView
  let verdict: string | null = null
  ;[[0, 0] as const, ...entries].forEach(([now, timestamp], at) => {
    const entry = { index: at + 1, term: 3, type: at === 0 ? 'noop' : 'command', timestamp }
    const output = { append: { entries: [entry] } } as unknown as Output
    verdict = watch.observe(state, { type: 'propose', now } as CoreEvent, output) ?? verdict
  })
  return verdict
}

describe('LogTimeChecker', () => {
  it("LogTimeChecker accepts log entry timestamps that advance at the rate of the leader's clock, within 10 %", () => {
    expect(verdictOn([10, HOUR], [1_010, HOUR + 1_000], [2_010, HOUR + 2_100], [12_010, HOUR + 11_000])).toBeNull()
  })

  it("LogTimeChecker flags log entry timestamps that jump ahead or stand still relative to the leader's clock", () => {
    expect(verdictOn([10, 0], [20, HOUR])).toMatch(/in 10 ms of the leader's clock, log time advanced by 3600000 ms/)
    expect(verdictOn([10, HOUR], [1_010, HOUR])).toMatch(/in 1000 ms of the leader's clock, log time advanced by 0 ms/)
  })

  it("LogTimeChecker lets entry timestamps jump ahead to the leader's wall clock only after five minutes of leadership", () => {
    expect(verdictOn([10, 0], [299_999, HOUR])).not.toBeNull()
    expect(verdictOn([10, 0], [300_000, HOUR])).toBeNull()
  })
})
