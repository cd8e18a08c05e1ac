// Locks and `once` jobs while processes are killed, partitioned and paused, over many seeds.
import { expect, it } from 'vitest'
import { runLocksUnderFaults } from './lock-fault-run.js'

it.each(Array.from({ length: 30 }, (_, at) => at + 1))(
  'locks and once jobs stay exclusive and make progress under random faults, seed %i',
  async (seed) => {
    const { grants, jobs, problems } = await runLocksUnderFaults(seed)
    expect(problems).toEqual([])
    expect(Math.min(grants, jobs)).toBeGreaterThan(2)
  },
)
