// Timings that change while a cluster runs, under the simulator's invariant checker. The documented order keeps a
// healthy leader in place. No order loses data, even with crashes and partitions.
// @module-tag slow
import { expect, describe, it } from 'vitest'
import { presets } from 'helios-raft'
import { replay } from '../../src/testing/flight/replay.js'
import { traceHeader } from '../../src/testing/trace/format.js'
import { TraceWriter } from '../../src/testing/trace/trace-writer.js'
import { bySize } from '../support/test-size.js'
import { type Process, ScriptedCluster } from './scripted-cluster.js'

type Changes = Parameters<NonNullable<Process['current']>['node']['reconfigure']>[0]

const TO_WAN: readonly Changes[] = [{ electionTimeoutMs: presets.wan.electionTimeoutMs }, presets.wan]
const TO_LAN: readonly Changes[] = [{ heartbeatIntervalMs: presets.lan.heartbeatIntervalMs }, presets.lan]

/** Applies each step to one node at a time, while proposing commands. */
async function changeAll(sim: ScriptedCluster, steps: readonly Changes[]): Promise<void> {
  for (const changes of steps) {
    for (const process of sim.cluster.processes) {
      process.current?.node.reconfigure(changes)
      sim.propose(await sim.leader())
      await sim.run(sim.random.between(1, 400))
    }
  }
}

describe('changing timings at runtime', () => {
  it("switching a running cluster's timeouts from LAN to WAN values and back, in the documented order, causes no election", async () => {
    for (let seed = 1n; seed <= bySize({ quick: 1n, full: 4n }); seed++) {
      const sim = new ScriptedCluster(3, seed)
      sim.cluster.startAll()
      const leader = await sim.leader()
      const term = leader.current?.node.status().currentTerm
      await changeAll(sim, TO_WAN)
      await sim.run(5_000)
      await changeAll(sim, TO_LAN)
      await sim.run(5_000)
      expect((await sim.leader()).current?.node.status(), `seed ${seed}`).toMatchObject({
        id: leader.id,
        currentTerm: term,
      })
      await sim.converge()
    }
  }, 180_000)

  it('changing election timeouts and heartbeat intervals at runtime, in any order, loses no write despite crashes and partitions', {
    timeout: 360_000,
  }, async () => {
    const seedCount = bySize({ quick: 2, full: 12 })
    let elections = 0
    for (let seed = 1n; seed <= seedCount; seed++) {
      const sim = new ScriptedCluster(seed % 2n === 0n ? 3 : 5, seed)
      sim.cluster.startAll()
      await sim.leader()
      for (let round = 0; round < 12; round++) {
        const process = sim.random.pick(sim.cluster.processes)
        process.current?.node.reconfigure(sim.random.pick([...TO_WAN, ...TO_LAN]))
        const { leader } = sim.cluster
        for (let count = 0; leader !== null && count < 3; count++) sim.propose(leader)
        const fault = round % 3
        const others = sim.ids.filter((id) => id !== leader?.id)
        if (leader !== null && fault === 1) sim.cluster.inject({ type: 'crash', node: leader.id })
        if (leader !== null && fault === 2) sim.cluster.inject({ type: 'partition', groups: [[leader.id], others] })
        await sim.run(sim.random.between(50, 1_500))
        if (leader !== null && fault === 1) sim.cluster.inject({ type: 'restart', node: leader.id })
        sim.cluster.inject({ type: 'heal' })
      }
      for (const { current } of sim.cluster.processes) current?.node.reconfigure(presets.lan)
      await sim.run(3_000)
      await sim.converge()
      elections += sim.senders.size
    }
    expect(elections).toBeGreaterThan(2 * seedCount)
  })

  it("runtime changes to a node's timeouts are recorded in the simulation trace, and are applied again when the trace is replayed", {
    timeout: 180_000,
  }, async () => {
    const lines: string[] = []
    const header = traceHeader({ source: 'sim', seed: '7', bug: null, cluster: null, epochMs: 0 })
    const sim = new ScriptedCluster(3, 7n, new TraceWriter((line) => lines.push(line), header))
    sim.cluster.startAll()
    await sim.leader()
    await changeAll(sim, [...TO_WAN, ...TO_LAN])
    await sim.run(1_000)
    sim.cluster.trace.writer?.end(sim.cluster.nowMs, { violation: null, traceHash: '' })
    const changed = lines.findIndex((line) => line.includes('"step":"reconfigure"'))
    expect(changed).toBeGreaterThan(0)
    expect((await replay(lines.join('\n'))).divergedAt).toBeNull()
    // With the change undone in the trace, the replay must diverge from there on.
    const kept = lines.with(
      changed,
      lines[changed]?.replace('"electionTimeoutMs":1000', '"electionTimeoutMs":150') ?? '',
    )
    expect((await replay(kept.join('\n'))).divergedAt).toBeGreaterThanOrEqual(changed + 1)
  })
})
