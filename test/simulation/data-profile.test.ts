// The simulator profile for BullMQ, queues, rate limits and budgets.
// @module-tag slow
import { describe, expect, it } from 'vitest'
import { runSeed } from '../tools/src/sim/run-seed.js'

describe('the data profile', () => {
  it('a simulation of all workloads with their storage budgets exhausted violates no invariant, is deterministic and restores Date.now', async () => {
    const { now } = Date
    const { violation, coverage, traceHash } = await runSeed(7n, { profile: 'data' })
    expect(violation).toBeNull()
    const due = ['data.bullmq.stage.completed', 'data.queue.state.done', 'data.rates.admitted', 'data.evicted.sessions']
    expect(due.filter((bucket) => !(bucket in coverage))).toEqual([])
    expect(await runSeed(7n, { profile: 'data' })).toMatchObject({ traceHash })
    expect(Date.now).toBe(now)
  })
})
