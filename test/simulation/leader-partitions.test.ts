// Leaders that are repeatedly partitioned, alone or with a follower (§5.2, §5.4; figure 3). Whatever they accepted
// meanwhile, the run ends with one log, one command order, and one sender of AppendEntries per term.
// @module-tag slow
import { describe, expect, it } from 'vitest'
import { bySize } from '../support/test-size.js'
import { ELECTION_TIMEOUT_MS, ScriptedCluster } from './scripted-cluster.js'

const SEEDS = bySize({ quick: [1n], full: [1n, 2n, 3n, 4n] })

describe('a cluster of five whose leader is repeatedly partitioned', () => {
  // Parity: H fuzzy LeaderPartitions
  it.each(SEEDS)(
    'repeated leader partitions end with identical logs, one command order and one leader per term (seed %i)',
    async (seed) => {
      const sim = new ScriptedCluster(5, seed)
      const { cluster, random } = sim
      cluster.startAll()
      for (let round = 0; round < 6; round++) {
        const old = await sim.leader()
        const companions = random.shuffle(sim.ids.filter((id) => id !== old.id)).slice(0, random.integer(0, 1))
        const others = sim.ids.filter((id) => id !== old.id && !companions.includes(id))
        for (let count = 0; count < 5; count++) sim.propose(old)
        await sim.run(random.integer(0, 20))
        cluster.inject({ type: 'partition', groups: [[old.id, ...companions], others] })
        // The old leader accepts commands that it can't commit, while the majority continues with a new leader.
        for (let count = 0; count < 5; count++) sim.propose(old)
        await sim.run(random.integer(1, ELECTION_TIMEOUT_MS))
        await sim.commit(await sim.leader(others))
        cluster.inject({ type: 'heal' })
        await sim.run(random.integer(0, 2 * ELECTION_TIMEOUT_MS))
      }
      await sim.converge()
      expect(sim.senders.size).toBeGreaterThan(6)
      for (const [term, senders] of sim.senders) expect([...senders], `term ${term}, seed ${seed}`).toHaveLength(1)
      expect(sim.acknowledged.length).toBeGreaterThanOrEqual(7)
    },
  )
})

describe('a cluster of five without faults', () => {
  // Parity: H fuzzy NoIssueSanity
  it.each(SEEDS.slice(0, 2))(
    'a cluster without faults holds one election and applies every command on every node (seed %i)',
    async (seed) => {
      const sim = new ScriptedCluster(5, seed)
      sim.cluster.startAll()
      const leader = await sim.leader()
      const term = leader.current?.observer.state?.currentTerm
      for (let round = 0; round < 25; round++) {
        for (const process of sim.cluster.processes) sim.propose(process)
        await sim.run(sim.random.integer(1, 60))
      }
      await sim.converge()
      expect(sim.acknowledged).toHaveLength(126)
      expect([...sim.senders.keys()], `seed ${seed}`).toEqual([term])
    },
  )
})
