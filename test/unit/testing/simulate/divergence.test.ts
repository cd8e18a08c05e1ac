// Nodes stop when their states differ. A simulation must name the cause instead of reporting the outage.
// @module-tag slow
import { createStateMachine } from 'helios-raft'
import { describe, expect, it } from 'vitest'
import { proposals, simulationOutcome } from '../states/harness.js'

const random = () =>
  createStateMachine({ initialState: { count: 0, id: 0 }, apply: (state) => void (state.id = Math.random()) })

/** Lasts until the first periodic comparison. */
const longWorkload = [...proposals(1), { ...proposals(1)[0], atMs: 15_000 }]

const restart = {
  faults: [
    { atMs: 16_000, type: 'crash', node: 'n1' },
    { atMs: 16_100, type: 'restart', node: 'n1' },
  ],
}

describe('simulate with an apply that stores a random number', () => {
  it.each([
    ['a comparison', {}, /The states of members differ in 'id'/],
    [
      'the replay of a lone node',
      { cluster: { voters: 1, options: {} }, faults: restart },
      /replaying its log.* in 'id'/,
    ],
  ])('names the cause and the field when %s finds the difference', async (_, options, found) => {
    const outcome = await simulationOutcome(random, { workload: longWorkload, ...options })
    expect(outcome).toMatch(/Math\.random/)
    expect(outcome).toMatch(found)
  })

  it('simulate with an apply that stores a random number fails even if the option digest omits the field, because nodes compare it', async () => {
    const digest = ({ state }: ReturnType<typeof random>) => state.count
    expect(await simulationOutcome(random, { workload: longWorkload, digest })).toMatch(/differ in 'id'/)
  })
})
