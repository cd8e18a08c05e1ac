import { expect, test } from 'vitest'
import { SimulationRandom } from '../../../../src/testing/base/prng.js'
import { FAULT_KINDS, planRound } from './src/faults/plan.js'

test('a seed repeats the faults of a round, each kind once', () => {
  const plan = planRound(new SimulationRandom(7n), FAULT_KINDS)
  expect(planRound(new SimulationRandom(7n), FAULT_KINDS)).toEqual(plan)
  expect(planRound(new SimulationRandom(8n), FAULT_KINDS)).not.toEqual(plan)
  expect(plan.map(({ kind }) => kind).sort()).toEqual([...FAULT_KINDS].sort())
})
