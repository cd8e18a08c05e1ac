// Processes that start slowly or wake from system sleep must not log misleading messages.
// @module-tag slow
import { memoryStorage, type RaftStorage } from 'helios-raft'
import { describe, expect, it } from 'vitest'
import { ALIVE_MS, ProcessCluster } from '../process-cluster.js'

const IDS = ['a', 'b', 'c']

/** Returns storage whose writes are slow, except for the first, which opens the store. */
function slowStorage({ clock }: ProcessCluster, writeMs: () => number): RaftStorage {
  const storage = memoryStorage()
  const write = storage.logStore.write.bind(storage.logStore)
  let writeCount = 0
  storage.logStore.write = async (batch) => {
    const tookMs = writeCount++ === 0 ? 0 : writeMs()
    await new Promise<void>((resolve) => clock.schedule(clock.now() + tookMs, resolve))
    return write(batch)
  }
  return storage
}

describe('a slow first start', () => {
  it('a slow bootstrap is not misreported as a lost disk or a removed member', async () => {
    const sim = new ProcessCluster()
    let writeMs = 1_500
    const said = new Set<string | null>()
    const founding = sim.bootstrap(IDS, () => ({ storage: slowStorage(sim, () => writeMs) }))
    const look = (): void => {
      for (const { node } of sim.running.values()) said.add(node.status().explanation)
      sim.clock.schedule(sim.clock.now() + 100, look)
    }
    look()
    sim.clock.schedule(sim.clock.now() + 6_000, () => (writeMs = 0))
    await founding
    const all = [...said, ...sim.warnings].join('\n')
    expect(all).toMatch(/does not answer yet: The cluster is being created/)
    expect(all).toMatch(/is being added by the leader 'a'/)
    expect(all).not.toMatch(/lost|another disk|wipe|removed|Wall clock/)
  })
})

describe('system sleep', () => {
  it('after system sleep, processes log the pause and declare dead only a process that stays silent afterwards', async () => {
    const sim = new ProcessCluster()
    await sim.bootstrap(IDS)
    await sim.run(ALIVE_MS)
    sim.warnings.length = 0
    sim.clock.jump(15_000)
    await sim.run(2 * ALIVE_MS)
    expect(sim.warnings).toEqual(IDS.map(() => expect.stringContaining('this process was paused for 15 s')))
    await sim.kill(sim.followers[0]!)
    sim.clock.jump(15_000)
    await sim.run(1.5 * ALIVE_MS)
    expect(sim.warnings.filter((text) => text.includes('was silent for too long'))).toHaveLength(1)
  })
})
