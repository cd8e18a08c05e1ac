// Turning startup timings into a table row. No process is started.
import { expect, it } from 'vitest'
import { startTable } from '../../../benchmarks/src/scenarios/start.js'

function reached(firstLine: number, loaded: number, opened: number, answered: number) {
  return { firstLine, loaded, opened, answered, cpuMs: answered / 10, leader: 'a' }
}

it('the startup benchmark reports how long each startup phase took in the slowest process', () => {
  const processes = [
    reached(1_090, 1_400, 1_410, 1_500),
    reached(1_040, 1_240, 1_300, 1_700),
    reached(1_050, 1_100, 1_200, 1_600),
  ]
  const { columns, rows } = startTable(new Map([['three', [{ spawned: 1_000, processes }]]]))
  expect(Object.fromEntries(columns.map((column, at) => [column, rows[0]?.[at]]))).toEqual({
    start: 'three',
    total: 700,
    shortest: 700,
    longest: 700,
    'Node itself': 40,
    'loading modules': 200,
    opening: 60,
    'first call': 400,
    'processor time': 170,
  })
})

it('the startup benchmark reports the median, shortest and longest startup time across its rounds', () => {
  const rounds = [900, 100, 200].map((answered) => ({ spawned: 0, processes: [reached(10, 30, 60, answered)] }))
  expect(startTable(new Map([['one', rounds]])).rows).toEqual([['one', 200, 100, 900, 10, 20, 30, 140, 20]])
})
