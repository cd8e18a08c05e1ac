// H19, H112: a member whose disk was wiped, on virtual time. Nodes that know the member refuse it, whatever its
// bootstrap list says. It casts no votes, and serves again only after it is removed and re-added.
import { describe, expect, it } from 'vitest'
import { SimulatedCluster } from '../../src/testing/index.js'
import { Counter } from '../support/counter.js'

const clusterOf = (voters: number): SimulatedCluster<number, number> =>
  new SimulatedCluster<number, number>({ stateMachine: () => new Counter(), cluster: { voters, options: {} }, seed: 1 })

describe('a member whose disk was wiped', () => {
  // Parity: O t62 follower cleared and restarted
  it.each(['n1', 'n2'])(
    'a member whose disk was wiped (%s) is refused by its peers and casts no votes until it is removed from the cluster and re-added',
    async (wiped) => {
      await using simulated = clusterOf(3)
      await simulated.advance(10_000)
      expect(await simulated.settle(simulated.leader!.propose(1))).toMatchObject({ result: 1 })
      await simulated.inject({ type: 'wipe', node: wiped })
      await simulated.inject({ type: 'restart', node: wiped })
      await simulated.advance(10_000)
      const status = simulated.nodes.get(wiped)!.status()
      expect(status).toMatchObject({ role: 'follower', currentTerm: 0, lastApplied: 0, configuration: { members: [] } })
      // The two intact nodes are a majority, but one of them plus the wiped node is not.
      const leader = simulated.leader!
      expect(await simulated.settle(leader.propose(1))).toMatchObject({ result: 2 })
      await simulated.inject({ type: 'crash', node: 'leader' })
      await simulated.advance(10_000)
      expect(simulated.leader).toBeNull()
      for (const node of ['n1', 'n2', 'n3']) if (node !== wiped) await simulated.inject({ type: 'restart', node })
      await simulated.advance(10_000)
      await simulated.inject({ type: 'remove', node: wiped })
      await simulated.advance(5_000)
      await simulated.inject({ type: 'add', node: wiped })
      await simulated.advance(10_000)
      expect(simulated.nodes.get(wiped)!.status()).toMatchObject({ suffrage: 'voter' })
      const { result } = await simulated.settle(simulated.nodes.get(wiped)!.propose(1))
      expect(result).toBe(3)
    },
  )

  it("the simulator does not wipe a node's disk if the remaining voters would not form a quorum", async () => {
    await using simulated = clusterOf(2)
    await simulated.advance(10_000)
    await simulated.inject({ type: 'wipe', node: 'n2' })
    await simulated.advance(10_000)
    expect(await simulated.settle(simulated.leader!.propose(1))).toMatchObject({ result: 1 })
  })
})
