// Membership changes on virtual time: a joining node's snapshots, and a check that the simulator detects a seeded bug.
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
  it('the simulator detects an injected bug in which a leader commits with only one of the two majorities of a joint configuration (H41)', async () => {
    const { check } = await runSeed(38n, { profile: 'membership', bug: 'joint-half-commits' })
    expect(check).toBe('committed-is-durable')
  })
})
