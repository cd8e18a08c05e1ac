// The same scenarios in clusters of three to seven nodes (§5): an election, a leader crash, a lost quorum, a partition,
// and flapping links.
import { describe, expect, it } from 'vitest'
import { bySize } from '../support/test-size.js'
import { ELECTION_TIMEOUT_MS, type Process, ScriptedCluster } from './scripted-cluster.js'

const SIZES = bySize({ quick: [3, 4], full: [3, 4, 5, 6, 7] })

/** Returns up to `count` running processes other than `leader`. */
function othersThan(sim: ScriptedCluster, leader: Process, count: number): readonly Process[] {
  return sim.cluster.processes.filter(({ id, isUp }) => id !== leader.id && isUp).slice(0, count)
}

async function started(size: number): Promise<{ stage: ScriptedCluster; leader: Process }> {
  const sim = new ScriptedCluster(size, BigInt(size))
  sim.cluster.startAll()
  const leader = await sim.leader()
  return { stage: sim, leader }
}

describe.each(SIZES)('a cluster of %i', (size) => {
  // Parity: C fuzzy election.win
  it('the cluster elects one leader, and all nodes follow it', async () => {
    const { stage: sim, leader } = await started(size)
    await sim.run(2 * ELECTION_TIMEOUT_MS)
    expect(sim.cluster.leader?.id).toBe(leader.id)
    for (const { current } of sim.cluster.processes) expect(current?.node.status().leader?.id).toBe(leader.id)
  })

  // Parity: C fuzzy election.change
  it('the cluster elects a new leader when the leader crashes, and keeps it when the old one restarts', async () => {
    const { stage: sim, leader } = await started(size)
    leader.crash()
    const next = await sim.leader(sim.ids.filter((id) => id !== leader.id))
    expect(Math.max(...sim.senders.keys())).toBeGreaterThan(Math.min(...sim.senders.keys()))
    leader.start()
    await sim.run(2 * ELECTION_TIMEOUT_MS)
    expect(sim.cluster.leader?.id).toBe(next.id)
  })

  // Parity: C fuzzy election.noQuorum
  it('the cluster elects no leader while less than a majority is running', async () => {
    const sim = new ScriptedCluster(size, BigInt(size))
    const few = sim.cluster.processes.slice(0, Math.floor(size / 2))
    for (const process of few) process.start()
    await sim.run(40 * ELECTION_TIMEOUT_MS)
    expect(few.map(({ current }) => current?.observer.state?.role)).not.toContain('leader')
    expect(sim.senders.size).toBe(0)
  })

  // Parity: C fuzzy replication.appendEntries
  it('the leader replicates entries to all nodes', async () => {
    const { stage: sim, leader } = await started(size)
    const commands = [await sim.commit(leader), await sim.commit(leader), await sim.commit(leader)]
    await sim.run(ELECTION_TIMEOUT_MS)
    for (const id of sim.ids) expect(sim.commands(id), id).toEqual(commands)
  })

  // Parity: C fuzzy replication.availability
  it('the cluster keeps committing after the largest tolerable minority of nodes, including the leader, has crashed', async () => {
    const { stage: sim, leader } = await started(size)
    const first = await sim.commit(leader)
    leader.crash()
    const alive = sim.ids.filter((id) => id !== leader.id)
    const next = await sim.leader(alive)
    for (const process of othersThan(sim, next, sim.minority - 1)) process.crash()
    const second = await sim.commit(await sim.leader(alive))
    expect(sim.commands(next.id).slice(-2)).toEqual([first, second])
    await sim.converge()
  })

  // Parity: C fuzzy replication.noQuorum; M MajorityFailure
  it('the cluster commits nothing without a quorum, and all nodes converge once they restart', async () => {
    const { stage: sim, leader } = await started(size)
    await sim.commit(leader)
    for (const process of othersThan(sim, leader, Math.ceil(size / 2))) process.crash()
    const { lastIndex } = sim.cluster.invariants.committed
    const command = sim.propose(leader)
    await sim.run(10 * ELECTION_TIMEOUT_MS)
    expect(sim.acknowledged).not.toContain(command)
    expect(sim.cluster.invariants.committed.lastIndex).toBe(lastIndex)
    expect(leader.current?.observer.state?.role).not.toBe('leader')
    await sim.converge()
  })

  // Parity: C fuzzy replication.partitioned
  it('a leader in a minority partition commits nothing and steps down', async () => {
    const { stage: sim, leader } = await started(size)
    const companions = othersThan(sim, leader, sim.minority - 1).map(({ id }) => id)
    const side = [leader.id, ...companions]
    const others = sim.ids.filter((id) => !side.includes(id))
    sim.cluster.inject({ type: 'partition', groups: [side, others] })
    const command = sim.propose(leader)
    const next = await sim.leader(others)
    const won = await sim.commit(next)
    await sim.run(2 * ELECTION_TIMEOUT_MS)
    expect(leader.current?.observer.state?.role).not.toBe('leader')
    expect(sim.acknowledged).not.toContain(command)
    await sim.converge()
    expect(sim.commands(leader.id)).toContain(won)
    expect(sim.commands(leader.id)).not.toContain(command)
  })

  // Parity: C fuzzy liveness.networkDisconnect
  it('the cluster makes progress while links fail and recover', { tags: 'slow' }, async () => {
    const { stage: sim } = await started(size)
    for (let round = 0; round < 8; round++) {
      const [from = '', to = ''] = sim.random.shuffle(sim.ids)
      sim.cluster.inject({ type: 'cut', from, to })
      if (sim.random.chance(0.5)) sim.cluster.inject({ type: 'cut', from: to, to: from })
      await sim.run(sim.random.integer(1, 2 * ELECTION_TIMEOUT_MS))
      sim.cluster.inject({ type: 'heal' })
      await sim.commit(await sim.leader())
    }
    await sim.converge()
    expect(sim.acknowledged.length).toBe(9)
  })
})
