import { expect, test } from 'vitest'
import { SimulationRandom } from '../../../../src/testing/base/prng.js'
import { parseChaosArguments } from './src/chaos-arguments.js'
import { FAULT_KINDS, planRound } from './src/faults/plan.js'
import { Pauses } from './src/load/pauses.js'

test('the same seed gives the chaos test the same sequence of faults, and the sequence contains each type of fault once', () => {
  const plan = planRound(new SimulationRandom(7n), FAULT_KINDS)
  expect(planRound(new SimulationRandom(7n), FAULT_KINDS)).toEqual(plan)
  expect(planRound(new SimulationRandom(8n), FAULT_KINDS)).not.toEqual(plan)
  expect(plan.map(({ kind }) => kind).sort()).toEqual([...FAULT_KINDS].sort())
})

test("the chaos test's fault schedule always starts with the rolling upgrade, and adds a node before removing a node", () => {
  for (let seed = 1n; seed <= 20n; seed++) {
    const kinds = planRound(new SimulationRandom(seed), FAULT_KINDS).map(({ kind }) => kind)
    expect(kinds[0]).toBe('upgrade')
    expect(kinds.filter((kind) => kind === 'add-node' || kind === 'remove-node')).toEqual(['add-node', 'remove-node'])
  }
})

test("the chaos test's command-line flags select which faults to inject and how long to run", () => {
  const parse = (line: string): unknown => parseChaosArguments(line.split(' '))
  expect(parse('--minutes 30')).toMatchObject({ forMs: 1_800_000, kinds: FAULT_KINDS })
  expect(parse('--seconds 5 --fault kill --fault stop --without stop')).toMatchObject({ forMs: 5_000, kinds: ['kill'] })
  expect(() => parse('--fault kill --without kill')).toThrow(/leaves no kind/)
  expect(() => parse('--without fire')).toThrow(/--without is 'fire'/)
  expect(() => parse('--minutes 1 --seconds 5')).toThrow(/use one of them/)
})

test('the chaos test attributes a write outage to every fault active at the time, and separately tracks outages with a single active fault', () => {
  const pauses = new Pauses()
  const endKill = pauses.begin('kill')
  pauses.record(700)
  const endStop = pauses.begin('stop')
  endKill()
  endStop()
  pauses.record(3_000)
  pauses.record(9_000)
  expect(Object.fromEntries(pauses.longestMs)).toEqual({ kill: 3_000, stop: 3_000 })
  expect(Object.fromEntries(pauses.longestAloneMs)).toEqual({ kill: 700 })
})
