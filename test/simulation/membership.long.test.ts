// Membership changes on virtual time: regressions that the simulator found, and a check that it detects a seeded bug.
import { describe, expect, it } from 'vitest'
import { SimulatedCluster } from '../../src/testing/index.js'
import { runSeed } from '../tools/src/sim/run-seed.js'
import { Counter } from '../support/counter.js'

describe('a joining node', () => {
  it('a node that joins with frequent snapshots enabled catches up and snapshots correctly, although it lacks the configuration from before it joined', async () => {
    const snapshot = { everyEntries: 2, trailingEntries: 100 }
    const cluster = { voters: 1, options: { snapshot } }
    await using simulated = new SimulatedCluster<number, number>({
      stateMachine: () => new Counter(),
      cluster,
      seed: 1,
    })
    await simulated.advance(3_000)
    for (let count = 0; count < 20; count++) await simulated.settle(simulated.leader!.propose(1))
    await simulated.inject({ type: 'add', node: 'n2' })
    await simulated.advance(5_000)
    expect(simulated.nodes.get('n2')!.status()).toMatchObject({ suffrage: 'voter', lastApplied: 25 })
    const { lastIncludedIndex, configurationIndex } = await simulated.settle(simulated.nodes.get('n2')!.takeSnapshot())
    expect({ lastIncludedIndex, configurationIndex }).toEqual({ lastIncludedIndex: 25, configurationIndex: 25 })
  })
})

describe('the membership profile', () => {
  // Regression seeds. 2: a joining node stopped at its first snapshot. 90: reads waited for a removed member. 21: the
  // same snapshot was resent repeatedly although the log had been compacted beyond it. 868: a follower with capacity
  // for one range waited two heartbeats for each. 1263: a removed leader sent TimeoutNow and appended another entry in
  // the same step.
  it.each([2n, 21n, 27n, 90n, 868n, 1263n, 1608n, 2852n])(
    'the simulation of membership changes violates no invariant with regression seed %i',
    async (seed) => {
      expect(await runSeed(seed, { profile: 'membership' })).toMatchObject({ violation: null })
    },
  )

  it('the simulator allows an unknown outcome for a call that a learner forwarded to the previous leader', async () => {
    expect((await runSeed(5000000787n, { profile: 'membership', like: 5000000702n })).violation).toBeNull()
  })

  it('the simulator detects an injected bug in which a leader commits with only one of the two majorities of a joint configuration (H41)', async () => {
    const { check } = await runSeed(38n, { profile: 'membership', bug: 'joint-half-commits' })
    expect(check).toBe('committed-is-durable')
  })
})
