// Processes that start and close at awkward moments, including long after the cluster was bootstrapped.
import { memoryStorage } from 'helios-raft'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { ProcessCluster, GONE_MS } from '../process-cluster.js'

let sim: ProcessCluster

beforeEach(() => {
  sim = new ProcessCluster()
})
afterEach(() => sim.stop())

describe('an initial member that lost its disk, after all initial members have left', () => {
  beforeEach(async () => {
    await sim.bootstrap(['a', 'b', 'c'])
    for (const id of ['d', 'e', 'f']) await sim.add(id)
    for (const id of ['a', 'b', 'c']) await sim.close(id, { leave: true })
    await sim.run(GONE_MS)
  })

  it('an initial member whose disk was wiped rejoins the cluster through the address in the `join` option', {
    tags: 'slow',
  }, async () => {
    const again = await sim.open('b', { storage: memoryStorage(), join: 'd' })
    await sim.until(() => again.health().ready)
    expect(again.map('arrivals').has('f')).toBe(true)
  })

  it('initial members that restart together with wiped disks rejoin the existing cluster instead of bootstrapping a second cluster', {
    tags: 'slow',
  }, async () => {
    const ids = ['b', 'c', 'a']
    // The other initial members are running before the existing member responds.
    let answer = (): void => {}
    const answered = new Promise<void>((resolve) => (answer = resolve))
    for (const id of ids) {
      const transport = sim.network.transport(id)
      const whoIsAt = transport.whoIsAt?.bind(transport)
      transport.whoIsAt = (address) => answered.then(() => whoIsAt?.(address) ?? '')
      await sim.open(id, { storage: memoryStorage(), join: 'd', transport })
    }
    await sim.run(500)
    answer()
    await sim.until(() => ids.every((id) => sim.of(id).health().ready))
    expect(ids.map((id) => sim.of(id).map('arrivals').has('f'))).toEqual([true, true, true])
  })
})

describe('close', () => {
  it('close leaves no timer behind if the process is still waiting for the other initial members', async () => {
    await sim.open('a', { members: { a: 'a', b: 'b' }, join: undefined })
    await sim.close('a')
    await sim.run(0)
    expect(sim.clock.timerCount).toBe(0)
  })

  it('close({ leave: true }) still leaves the cluster if an abort listener calls close again', async () => {
    await sim.bootstrap(['a', 'b', 'c'])
    const cluster = sim.of('c')
    let isLeading = false
    cluster.lead('role', ({ signal }) => {
      isLeading = true
      return new Promise((resolve) => signal.addEventListener('abort', () => resolve(void cluster.close())))
    })
    await sim.until(() => isLeading)
    await sim.close('c', { leave: true })
    await sim.until(() => sim.members.join() === 'a,b')
  })
})
