// What an `openCluster` process logs while it waits for the cluster, and that monitoring the node adds no cost to
// writes.
import { RaftNode } from 'helios-raft'
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { StartupLogger } from '../../../../src/cluster/startup/startup-logger.js'
import { ProcessCluster } from '../process-cluster.js'

let sim: ProcessCluster

beforeEach(() => {
  sim = new ProcessCluster()
})
afterEach(() => {
  vi.restoreAllMocks()
  return sim.stop()
})

const waiting = (): string[] => sim.warnings.filter((text) => text.includes('The cluster does not answer yet'))

describe('startup logging and status polling', () => {
  it('writes, reads, locks and once jobs do not call node.status()', async () => {
    await sim.bootstrap(['a', 'b', 'c'])
    await sim.add('d')
    const status = vi.spyOn(RaftNode.prototype, 'status')
    for (const [id, cluster] of sim.running) {
      for (let round = 0; round < 10; round++) {
        await sim.settled(cluster.map('m').set(id, round))
        await sim.settled(cluster.sync())
        await sim.settled(cluster.lock('l').run({}, () => {}))
        await sim.settled(cluster.once(`${id}${round}`, { forMs: 1_000 }, () => {}))
      }
    }
    // Timers poll the status occasionally, but far less than once per operation.
    expect(status.mock.calls.length).toBeLessThan(10)
  })

  it('StartupLogger includes the age of the last transport warning, which may be outdated', async () => {
    await sim.bootstrap(['a', 'b', 'c'])
    await sim.stop()
    const { node } = await sim.open('a')
    const said: string[] = []
    const report = new StartupLogger({ debug() {}, info() {}, warn: (_, text) => void said.push(text), error() {} })
    report.follow(node, sim.clock, new AbortController().signal)
    await sim.run(1_000)
    report.warned('ECONNREFUSED')
    await sim.run(4_500)
    expect(said).toEqual([expect.stringMatching(/ Last warning, 4 s ago: ECONNREFUSED$/)])
  })

  it('a process that is waiting for the cluster at startup logs why only once, and logs nothing after its node has stopped', async () => {
    await sim.bootstrap(['a', 'b', 'c'])
    await sim.stop()
    await sim.open('a')
    await sim.run(11_000)
    expect(waiting()).toHaveLength(1)
    await sim.kill('a')
    await sim.run(11_000)
    expect(waiting()).toHaveLength(1)
  })
})
