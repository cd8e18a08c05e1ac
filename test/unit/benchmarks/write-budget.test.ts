import { readFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { budgetOn, type Costs, lowered, violationsOf } from '../../../benchmarks/src/write-cost/budget.js'
import { COMPONENT_LOADS, type Cost, FIGURES, LOADS } from '../../../benchmarks/src/write-cost/loads.js'
import { costTable, growthTable } from '../../../benchmarks/src/write-cost/tables.js'

const COST: Cost = { calls: 1_000, heapBytes: 1_000, bufferBytes: 1_000 }
const costs = (changes: Partial<Cost> = {}, node = '20.20.2'): Costs => ({
  node,
  loads: { put: { ...COST, ...changes } },
})
const BUDGET = costs()
const typesOf = (measured: Costs, budget = BUDGET) => violationsOf(measured, budget).map(({ type }) => type)

describe('violationsOf', () => {
  it.each(FIGURES)(
    'the write budget accepts %s from 10 percent below the budget to 5 percent above, and no further',
    (figure) => {
      const results = [899, 900, 901, 1_049, 1_050, 1_051].map((value) => typesOf(costs({ [figure]: value })))
      expect(results).toEqual([['below'], [], [], [], [], ['above']])
    },
  )

  it('a violation names the load, the figure, its budget and the change', () => {
    expect(violationsOf(costs({ heapBytes: 1_234 }), BUDGET)).toEqual([
      { type: 'above', message: 'put: 1,234 heap bytes per write, with a budget of 1,000 (+23.4 %)' },
    ])
  })

  it.each([0, -1, Number.NaN, undefined])(
    'the write budget rejects %s as a measured figure and as a budget',
    (value) => {
      const broken = costs({ calls: value as number })
      expect([typesOf(broken), typesOf(BUDGET, broken), typesOf(broken, broken)]).toEqual([
        ['invalid'],
        ['invalid'],
        ['invalid'],
      ])
    },
  )

  it('the write budget rejects a load without a budget, and a budget without a load', () => {
    expect(violationsOf({ ...BUDGET, loads: { set: COST } }, BUDGET)).toEqual([
      { type: 'invalid', message: 'set: has no budget' },
      { type: 'invalid', message: "put: has a budget, but wasn't measured" },
    ])
  })

  it('the write budget checks calls but not bytes on another release of Node.js', () => {
    expect(typesOf(costs({ heapBytes: 2_000, bufferBytes: 2_000 }, '24.0.0'))).toEqual([])
    expect(typesOf(costs({ calls: 2_000 }, '24.0.0'))).toEqual(['above'])
  })
})

describe('lowered', () => {
  it('lowering the budget takes the figures that fell, and ignores those that rose', () => {
    expect(lowered(costs({ calls: 700.4, heapBytes: 1_030 }), BUDGET)).toEqual(costs({ calls: 700 }))
  })

  it('lowering the budget adds a new load, and drops one that is gone', () => {
    expect(lowered({ ...BUDGET, loads: { set: COST } }, BUDGET).loads).toEqual({ set: COST })
  })

  it('lowering the budget refuses a count of zero', () => {
    expect(() => lowered(costs({ calls: 0 }), BUDGET)).toThrow("put: 0 calls can't be a budget")
  })

  it('lowering the budget refuses figures from another release of Node.js', () => {
    expect(() => lowered(costs({}, '24.0.0'), BUDGET)).toThrow('the budget is for Node.js 20.20.2')
  })
})

describe('the loads on the disk stores and TCP', () => {
  const budget: Costs = { ...BUDGET, loads: { put: COST, 'walStorage, batch of 1': COST } }

  it('the write budget requires the load of a disk store on Linux, and skips it on macOS', () => {
    expect(typesOf(costs(), budgetOn('linux', budget))).toEqual(['invalid'])
    expect(typesOf(costs(), budgetOn('darwin', budget))).toEqual([])
  })

  it('a disk store may have a budget of zero buffer bytes, which any buffer exceeds', () => {
    const store = (bufferBytes: number): Costs => ({
      ...BUDGET,
      loads: { 'walStorage, batch of 1': { ...COST, bufferBytes } },
    })
    const zero = lowered(store(0), budget)
    expect([typesOf(store(0), zero), typesOf(store(1), zero)]).toEqual([[], ['above']])
    expect(typesOf(costs({ bufferBytes: 0 }))).toEqual(['invalid'])
  })

  it("lowering the budget keeps the figures of a disk store that wasn't measured", () => {
    expect(lowered(costs(), budget)).toEqual(budget)
  })

  it('lowering the budget lowers the figures of a disk store that was measured', () => {
    const measured: Costs = { ...BUDGET, loads: { 'walStorage, batch of 1': { ...COST, calls: 700 } } }
    expect(lowered(measured, budget)).toEqual(measured)
  })
})

describe('the tables of the write budget', () => {
  it('the cost table marks the figures that another release of Node.js skips', () => {
    const { rows } = costTable('', { measured: costs({ calls: 980 }, '24.0.0'), baseline: BUDGET })
    expect(rows).toEqual([['put', '980 (-2.0 %)', '1,000 (skipped)', '1,000 (skipped)']])
  })

  it('the growth table lists new and grown functions, the largest increase first', () => {
    const before = { put: { cost: COST, functions: { same: 5, grown: 1, shrunk: 9 } } }
    const after = { put: { cost: COST, functions: { same: 5, grown: 3, shrunk: 1, added: 4 } } }
    expect(growthTable({ before, after }).rows).toEqual([
      ['put', 'added', 4, '+4'],
      ['put', 'grown', 3, '+2'],
    ])
  })
})

describe('benchmarks/write-budget.json', () => {
  it('the checked-in file has a budget for each load', () => {
    const budget: Costs = JSON.parse(
      readFileSync(new URL('../../../benchmarks/write-budget.json', import.meta.url), 'utf8'),
    )
    expect(Object.keys(budget.loads)).toEqual([...LOADS, ...COMPONENT_LOADS].map(({ name }) => name))
  })
})
