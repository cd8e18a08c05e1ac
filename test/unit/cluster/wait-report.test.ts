// What an `openCluster` process logs while it waits for the cluster, and that monitoring the node adds no cost to
// writes.
import { RaftNode } from 'helios-raft'
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { StartupLogger } from '../../../src/cluster/startup/startup-logger.js'
import { Fleet } from './fleet.js'

let fleet: Fleet

beforeEach(() => {
  fleet = new Fleet()
})
afterEach(() => {
  vi.restoreAllMocks()
  return fleet.stop()
})

const waiting = (): string[] => fleet.warnings.filter((text) => text.includes('The cluster does not answer yet'))

describe('startup logging and status polling', () => {
  it('writes, reads, locks and once jobs do not call node.status()', async () => {
    await fleet.found(['a', 'b', 'c'])
    await fleet.add('d')
    const status = vi.spyOn(RaftNode.prototype, 'status')
    for (const [id, cluster] of fleet.running) {
      for (let round = 0; round < 10; round++) {
        await fleet.settled(cluster.map('m').set(id, round))
        await fleet.settled(cluster.sync())
        await fleet.settled(cluster.lock('l').run({}, () => {}))
        await fleet.settled(cluster.once(`${id}${round}`, { forMs: 1_000 }, () => {}))
      }
    }
    // Timers poll the status occasionally, but far less than once per operation.
    expect(status.mock.calls.length).toBeLessThan(10)
  })

  it('StartupLogger includes the age of the last transport warning, which may be outdated', async () => {
    await fleet.found(['a', 'b', 'c'])
    await fleet.stop()
    const { node } = await fleet.open('a')
    const said: string[] = []
    const report = new StartupLogger({ debug() {}, info() {}, warn: (_, text) => void said.push(text), error() {} })
    report.follow(node, fleet.clock, new AbortController().signal)
    await fleet.run(1_000)
    report.warned('ECONNREFUSED')
    await fleet.run(4_500)
    expect(said).toEqual([expect.stringMatching(/ Last warning, 4 s ago: ECONNREFUSED$/)])
  })

  it('a waiting process logs the reason once, and logs nothing after its node has stopped', async () => {
    await fleet.found(['a', 'b', 'c'])
    await fleet.stop()
    await fleet.open('a')
    await fleet.run(11_000)
    expect(waiting()).toHaveLength(1)
    await fleet.kill('a')
    await fleet.run(11_000)
    expect(waiting()).toHaveLength(1)
  })
})
