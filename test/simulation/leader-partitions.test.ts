// Leaders that are repeatedly partitioned, alone or with a follower (§5.2, §5.4; figure 3). Whatever they accepted
// meanwhile, the run ends with one log, one command order, and one sender of AppendEntries per term.
import { describe, expect, it } from 'vitest'
import { sized } from '../support/sized.js'
import { ELECTION_TIMEOUT_MS, Stage } from './stage.js'

const SEEDS = sized({ quick: [1n], long: [1n, 2n, 3n, 4n] })

describe('a cluster of five whose leader is repeatedly partitioned', () => {
  it.each(SEEDS)(
    'repeated leader partitions end with identical logs, one command order and one leader per term (seed %i)',
    async (seed) => {
      const stage = new Stage(5, seed)
      const { cluster, random } = stage
      cluster.startAll()
      for (let round = 0; round < 6; round++) {
        const old = await stage.leader()
        const company = random.shuffle(stage.ids.filter((id) => id !== old.id)).slice(0, random.integer(0, 1))
        const others = stage.ids.filter((id) => id !== old.id && !company.includes(id))
        for (let count = 0; count < 5; count++) stage.propose(old)
        await stage.run(random.integer(0, 20))
        cluster.inject({ type: 'partition', groups: [[old.id, ...company], others] })
        // The old leader accepts commands that it can't commit, while the majority continues with a new leader.
        for (let count = 0; count < 5; count++) stage.propose(old)
        await stage.run(random.integer(1, ELECTION_TIMEOUT_MS))
        await stage.commit(await stage.leader(others))
        cluster.inject({ type: 'heal' })
        await stage.run(random.integer(0, 2 * ELECTION_TIMEOUT_MS))
      }
      await stage.agree()
      expect(stage.senders.size).toBeGreaterThan(6)
      for (const [term, senders] of stage.senders) expect([...senders], `term ${term}, seed ${seed}`).toHaveLength(1)
      expect(stage.acknowledged.length).toBeGreaterThanOrEqual(7)
    },
  )
})

describe('a cluster of five without faults', () => {
  it.each(SEEDS.slice(0, 2))(
    'a cluster without faults holds one election and applies every command on every node (seed %i)',
    async (seed) => {
      const stage = new Stage(5, seed)
      stage.cluster.startAll()
      const leader = await stage.leader()
      const term = leader.current?.witness.state?.currentTerm
      for (let round = 0; round < 25; round++) {
        for (const process of stage.cluster.processes) stage.propose(process)
        await stage.run(stage.random.integer(1, 60))
      }
      await stage.agree()
      expect(stage.acknowledged).toHaveLength(126)
      expect([...stage.senders.keys()], `seed ${seed}`).toEqual([term])
    },
  )
})
