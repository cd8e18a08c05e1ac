// Roles on full clusters: which process holds them, and when they move.
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import type { Grant } from '../../../../src/cluster/types.js'
import { type Process, EngineCluster } from '../engine-cluster.js'

let sim: EngineCluster
let all: Process[]
beforeEach(async () => {
  sim = new EngineCluster()
  all = await sim.startAll()
})
afterEach(() => sim.stop())

const ROLES = ['mailer', 'cleaner', 'reporter']
const holders = (process: Process): (string | null)[] => ROLES.map((role) => process.cluster.leaderOf(role))

describe('lead', () => {
  it("a killed process's roles are spread over the survivors, and a leader change moves no role", {
    tags: 'slow',
  }, async () => {
    const began: string[] = []
    const [first] = all
    for (const { id, cluster } of all) {
      for (const role of ROLES) cluster.lead(role, () => void began.push(`${role} ${id}`))
      await sim.run(2_000)
    }
    // The first process was alone when it asked.
    expect(holders(first!)).toEqual(['a', 'a', 'a'])
    await sim.kill(first!)
    const [, second] = all
    await sim.runUntil(() => began.length === 6)
    expect(new Set(holders(second!))).toEqual(new Set(['b', 'c']))
    const before = holders(second!)
    await sim.settled(sim.leader.node.transferLeadership())
    await sim.run(3_000)
    expect(holders(second!)).toEqual(before)
    expect(began).toHaveLength(6)
  })

  it('cluster.lead() roles are distributed across all processes when the processes request them at the same time', {
    tags: 'slow',
  }, async () => {
    for (const { cluster } of all) for (const role of ROLES) cluster.lead(role, () => {})
    await sim.run(3_000)
    expect(new Set(holders(all[0]!))).toEqual(new Set(['a', 'b', 'c']))
  })

  // Feature pair: roles, failing task
  it('a process keeps its cluster.lead() role when the task returns, and releases the role when the task throws', {
    tags: 'slow',
  }, async () => {
    const began: string[] = []
    const fails = ({ token }: Grant): void => {
      began.push('fails')
      throw new Error(`at ${token}`)
    }
    all[0]!.cluster.lead('mailer', fails)
    await sim.runUntil(() => began.length === 1)
    const standing = all[1]!.cluster.lead('mailer', () => void began.push('returns'))
    await sim.run(5_000)
    expect(began).toEqual(['fails', 'returns'])
    expect(all[2]!.cluster.leaderOf('mailer')).toBe('b')
    await sim.settled(standing.stop())
    await sim.runUntil(() => began.length === 3)
    expect(began.at(-1)).toBe('fails')
  })

  it('stopping the underlying Raft node also closes the cluster API, so that lock and cluster.lead() calls stop retrying', async () => {
    const [first] = all
    await sim.settled(first!.node.stop({ transferMs: 0 }))
    await expect(sim.settled(first!.cluster.lock('a').tryAcquire())).rejects.toMatchObject({ code: 'RAFT_STOPPED' })
    // Otherwise a role candidate would retry in an endless loop.
    expect(first!.engine.liveness.isClosed).toBe(true)
  })
})
