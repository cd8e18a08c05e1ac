// The tables and the early speed of a freshly started cluster, computed from fixed measurements.
import { describe, expect, it } from 'vitest'
import {
  earlySpeed,
  type FirstLoad,
  firstLoadTables,
  spansOf,
} from '../../../benchmarks/src/scenarios/first-seconds.js'
import { BENCHMARKS } from '../../../benchmarks/src/scenarios/options.js'

/** 100 proposals a second for 3 s, 600 until 5 s, then 1,000; always on one processor. */
function firstLoad(length: number): FirstLoad {
  const parts = spansOf(length).map((span) => {
    const seconds = span[1] - span[0]
    const perSecond = { 0: 100, 3: 600 }[span[0]] ?? 1_000
    return { span, seconds, operations: perSecond * seconds, cpuUs: seconds * 1e6 }
  })
  return { store: 'wal', parts, warm: { perSecond: 1_000, cpuUs: 1_000 } }
}

describe('warm-up load of a fresh cluster', () => {
  const [steps, totals] = firstLoadTables([firstLoad(BENCHMARKS.cost.defaults.warmUpSeconds)])

  it("the benchmark of a freshly started cluster reports proposals per second for each time span that the README's figures come from", () => {
    const rates = steps?.rows.map((row) => [row[0], row[1], row[steps.columns.indexOf('proposals/s')]])
    expect(rates).toEqual([
      ['wal', '0 to 5', 300],
      ['wal', '5 to 10', 1_000],
      ['wal', '10 to 20', 1_000],
      ['wal', '20 to 25', 1_000],
      ['wal', '25 to 30', 1_000],
    ])
  })

  it('the benchmark of a freshly started cluster totals proposals and CPU time over the first 3, 10 and 30 seconds', () => {
    expect(totals?.rows).toEqual([
      ['wal', 3, 300, 3, 10_000, 0.1],
      ['wal', 10, 6_500, 10, 1e7 / 6_500, 0.65],
      ['wal', 30, 26_500, 30, 3e7 / 26_500, 26_500 / 30 / 1_000],
    ])
  })

  it('the warm-up benchmark compares the speed from 3 to 5 s after startup with the speed when warm, ignoring the first 3 s', () => {
    expect(earlySpeed(firstLoad(30))).toEqual({
      ratio: 0.6,
      why: 'from 3 to 5 s a proposal takes 1,667 µs of processor time, and 1,000 µs when warm',
    })
  })

  it('the benchmark tables for a freshly started cluster omit time spans that lie beyond the end of a short run', () => {
    const labels = (length: number) => firstLoadTables([firstLoad(length)]).map(({ rows }) => rows.map((row) => row[1]))
    expect(labels(7)).toEqual([['0 to 5', '5 to 7'], [3]])
    expect(labels(0)).toEqual([[], []])
    expect(earlySpeed(firstLoad(3)).ratio).toBeNaN()
  })
})
