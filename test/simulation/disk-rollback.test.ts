// H131: the `copyDisk` and `putBack` (disk rollback) faults on virtual time, with each kind of store, and the cases in
// which the simulator skips a rollback.
import { describe, expect, it } from 'vitest'
import { SimulatedCluster } from '../../src/testing/index.js'
import { Counter } from '../support/counter.js'
import { ScriptedCluster } from './scripted-cluster.js'

describe('a rolled-back disk', () => {
  it.each(['entries', 'level', 'levelBatches', 'wal'] as const)(
    "when the simulator rolls a follower's disk (store type %s) back to an earlier copy, the leader repairs that follower's log",
    { tags: 'slow' },
    async (storedAs) => {
      const sim = new ScriptedCluster(3, 1n, null, storedAs)
      const { cluster } = sim
      cluster.startAll()
      const leader = await sim.leader()
      const [old, other] = cluster.processes.filter((process) => process !== leader)
      await sim.run(500)
      const { lastIndex } = old!.disk
      cluster.inject({ type: 'copyDisk', node: old!.id })
      await sim.commit(leader)
      await sim.run(500)
      cluster.inject({ type: 'putBack', node: old!.id })
      expect([old!.disk.lastIndex, leader.disk.lastIndex]).toEqual([lastIndex, lastIndex + 1])
      cluster.inject({ type: 'crash', node: other!.id })
      cluster.inject({ type: 'restart', node: old!.id })
      await sim.commit(leader)
      expect(cluster.invariants.leaderChanges).toBe(1)
      await sim.converge()
    },
  )

  it('a follower restored from an old disk backup still gets the correct result for a proposal that it forwards to the leader', {
    tags: 'slow',
  }, async () => {
    const cluster = { voters: 3, options: { snapshot: { everyEntries: 2, trailingEntries: 0 } } }
    await using simulated = new SimulatedCluster<number, number>({
      stateMachine: () => new Counter(),
      cluster,
      seed: 1,
    })
    const addOn = async (node: string): Promise<number> => {
      await simulated.advance(2_000)
      return (await simulated.settle(simulated.nodes.get(node)!.propose(1))).result
    }
    await simulated.advance(10_000)
    expect(simulated.leader?.id).toBe('n1')
    await simulated.inject({ type: 'copyDisk', node: 'n2' })
    await simulated.inject({ type: 'crash', node: 'n2' })
    await simulated.inject({ type: 'restart', node: 'n2' })
    expect([await addOn('n2'), await addOn('n2')]).toEqual([1, 2])
    await simulated.inject({ type: 'putBack', node: 'n2' })
    await simulated.inject({ type: 'restart', node: 'n2' })
    expect(await addOn('n2')).toBe(3)
  })
})

describe('disk rollbacks that the simulator skips', () => {
  /**
   * Copies all disks, commits a command, and rolls back the given nodes. Returns how many disks then lack the command.
   */
  async function putBack(voters: number, nodes: readonly string[], { isBootstrapping = false } = {}): Promise<number> {
    const sim = new ScriptedCluster(voters, 1n)
    const { cluster } = sim
    cluster.startAll()
    await cluster.run(1_000, () => isBootstrapping && cluster.invariants.committed.lastIndex > 0)
    for (const node of cluster.ids) cluster.inject({ type: 'copyDisk', node })
    await sim.commit(await sim.leader())
    await sim.run(500)
    for (const node of nodes) cluster.inject({ type: 'putBack', node })
    return cluster.processes.filter(({ disk }) => disk.lastIndex < cluster.invariants.committed.lastIndex).length
  }

  it('the simulator does not inject a disk rollback fault while another node is still catching up after its own disk rollback', {
    tags: 'slow',
  }, async () => {
    expect(await putBack(5, ['n2', 'n3'])).toBe(1)
  })

  it("the simulator does not roll a node's disk back to an earlier copy if the remaining voters would not form a quorum", async () => {
    expect(await putBack(2, ['n2'])).toBe(0)
  })

  it("the simulator does not roll a node's disk back to an earlier copy in which that node is the cluster's only voter", {
    tags: 'slow',
  }, async () => {
    expect(await putBack(3, ['n1'], { isBootstrapping: true })).toBe(0)
    expect(await putBack(3, ['n2'], { isBootstrapping: true })).toBe(1)
  })
})
