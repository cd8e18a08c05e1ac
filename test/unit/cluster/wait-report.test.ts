// What a process of openCluster says while it waits, and that looking at its node costs a write nothing.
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

describe('a process of a cluster', () => {
  it('computes the status of its node for no write, read, lock or job', async () => {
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
    // Timers look now and then: fewer times than there were rounds, let alone turns.
    expect(status.mock.calls.length).toBeLessThan(10)
  })

  it('says how old the last warning of its transport is, which may be over by now', async () => {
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

  it('says once what it waits for, and nothing after its node has stopped', async () => {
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
