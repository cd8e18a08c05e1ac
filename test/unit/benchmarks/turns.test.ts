// Tests the benchmark helpers that run a fixed number of calls, alternate between systems and compute the figures. No
// process is started.
import { expect, it } from 'vitest'
import { ledgerFigures } from '../../../benchmarks/src/applications/ledger.js'
import { countedLoop } from '../../../benchmarks/src/measure/load.js'
import { inTurns, turnTables } from '../../../benchmarks/src/measure/turns.js'

it('a benchmark load with a fixed count makes exactly that many calls, spread over its callers', async () => {
  const callers: number[] = []
  await countedLoop({ callers: 3, count: 7, call: async ({ caller }) => callers.push(caller) })
  expect(callers).toEqual([0, 1, 2, 0, 1, 2, 0])
})

it('a benchmark load with a fixed count fails when a call rejects, instead of counting that call', async () => {
  const call = () => Promise.reject(new Error('a stale session'))
  await expect(countedLoop({ callers: 2, count: 4, call })).rejects.toThrow('a stale session')
})

it('benchmarked systems run in alternating order, and each ratio compares results from the same round', async () => {
  const rates = { ours: [10, 40, 30], theirs: [20, 10, 60] }
  const order: string[] = []
  const systems = [{ name: 'ours' }, { name: 'theirs' }] as const
  const turns = await inTurns(systems, { rounds: 3, progress() {} }, async ({ name }) => {
    order.push(name)
    return { rate: rates[name].shift() ?? Number.NaN }
  })
  expect(order).toEqual(['ours', 'theirs', 'theirs', 'ours', 'ours', 'theirs'])
  expect(turnTables('Rates', turns, [['ours', 'theirs']]).map(({ rows }) => rows)).toEqual([
    [['rate', '30 (10..40)', '20 (10..60)']],
    [['rate', '0.5 (0.5..4)']],
  ])
})

it('the queue-kills benchmark computes lost jobs, repeated jobs and the longest pause from its ledger of job events', () => {
  const lines = ['added 1 0', 'added 2 0', 'rejected 3 0', 'began 1 100', 'began 1 2600', 'ended 1 2650', '']
  expect(ledgerFigures(lines.join('\n'), [{ fromMs: 200, toMs: 3_000, downMs: 500 }])).toEqual({
    'kills; jobs added': '1; 2',
    'restart time, s: median (max)': '0.5 (0.5)',
    'rejected adds': 1,
    'jobs lost': 1,
    'jobs run twice': 1,
    'time until their second run, s: median (max)': '2.5 (2.5)',
    'pause in job starts, s: median (max)': '2.4 (2.4)',
  })
})
