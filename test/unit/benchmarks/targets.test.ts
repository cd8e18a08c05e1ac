// Verdicts for measurements against their targets. The library's performance is not tested.
import { describe, expect, it } from 'vitest'
import {
  verdictOf,
  evaluateTarget,
  exitCodeOf,
  type Target,
  targetLine,
} from '../../../benchmarks/src/report/targets.js'

const rate: Target = { name: 'rate-MB/s', floor: 150, goal: 300, better: 'higher' }
const stall: Target = { name: 'stall-ms', floor: 20, goal: 10, better: 'lower' }

describe('benchmark targets', () => {
  it.each([
    { target: rate, figure: 300, verdict: 'GOAL' },
    { target: rate, figure: 299.9, verdict: 'FLOOR' },
    { target: rate, figure: 150, verdict: 'FLOOR' },
    { target: rate, figure: 149.9, verdict: 'MISS' },
    { target: stall, figure: 10, verdict: 'GOAL' },
    { target: stall, figure: 10.1, verdict: 'FLOOR' },
    { target: stall, figure: 20, verdict: 'FLOOR' },
    { target: stall, figure: 20.1, verdict: 'MISS' },
    { target: stall, figure: Number.NaN, verdict: 'MISS' },
    { target: rate, figure: Number.NaN, verdict: 'MISS' },
  ])(
    'a benchmark gets the verdict $verdict when it measures $figure for the performance target $target.name',
    ({ target, figure, verdict }) => {
      expect(verdictOf(target, figure)).toBe(verdict)
    },
  )

  it('a benchmark result is printed on one line: verdict, target name, measured value, hard limit and goal', () => {
    expect(targetLine(evaluateTarget(rate, 412.345))).toBe('GOAL rate-MB/s 412 150 300')
    expect(targetLine(evaluateTarget(stall, 12.3456))).toBe('FLOOR stall-ms 12.3 20 10')
    expect(targetLine(evaluateTarget(stall, 1234.5))).toBe('MISS stall-ms 1230 20 10')
    expect(targetLine(evaluateTarget(stall, Number.NaN))).toBe('MISS stall-ms NaN 20 10')
  })

  it('targetLine never rounds a value up or down to a bound that it missed', () => {
    expect(targetLine(evaluateTarget(stall, 20.004))).toBe('MISS stall-ms 20.004 20 10')
    expect(targetLine(evaluateTarget(rate, 299.99))).toBe('FLOOR rate-MB/s 299.99 150 300')
  })

  it('targetLine appends the reason only when the goal is missed', () => {
    expect(targetLine(evaluateTarget(stall, 12, 'a long hash'))).toBe('FLOOR stall-ms 12 20 10 # a long hash')
    expect(targetLine(evaluateTarget(stall, 9, 'a long hash'))).toBe('GOAL stall-ms 9 20 10')
  })

  it('a missed benchmark target gives a non-zero exit code only with --strict, because the machine may be slow', () => {
    const missed = evaluateTarget(stall, 21)
    const floor = evaluateTarget(stall, 20)
    expect([exitCodeOf([floor, missed], false), exitCodeOf([floor, missed], true), exitCodeOf([floor], true)]).toEqual([
      0, 1, 0,
    ])
  })
})
