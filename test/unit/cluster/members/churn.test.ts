// Processes that start and close at awkward moments, including long after the cluster was bootstrapped.
import { memoryStorage } from 'helios-raft'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { ALIVE_MS, ProcessCluster, GONE_MS } from '../process-cluster.js'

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

describe('joining', () => {
  it('a wiped member is added again although it connected to the next leader before that node knew its store id', {
    tags: 'slow',
  }, async () => {
    await sim.bootstrap(['a', 'b', 'c'])
    await sim.makeLeader('a')
    const storeIdAt = (id: string): string | undefined => {
      const { members } = sim.of(id).node.status().configuration
      return members.find((member) => member.id === 'd')?.storeId
    }

    // c misses the entries that add d and record its store id.
    sim.network.partition(['a', 'b', 'd'], ['c'])
    await sim.add('d', { join: 'a' })
    const lostStoreId = storeIdAt('a')
    expect([lostStoreId, storeIdAt('c')]).toEqual([expect.any(String), undefined])

    // d returns with an empty disk and reaches only c, which has no reason to refuse it.
    await sim.kill('d')
    sim.network.partition(['a', 'b'], ['c', 'd'])
    const wiped = await sim.open('d', { storage: memoryStorage(), join: 'c' })
    await sim.run(10)

    // c catches up and becomes the leader. Its connection to d stays open, so no handshake reveals the lost disk.
    sim.network.heal()
    for (const id of ['a', 'b']) {
      sim.network.cut('d', id)
      sim.network.cut(id, 'd')
    }
    await sim.makeLeader('c')
    expect(storeIdAt('c')).toBe(lostStoreId)
    const peer = sim.leader.node.status().peers.find(({ id }) => id === 'd')
    expect(peer).toMatchObject({ lostStore: true, refusal: null })

    sim.network.heal()
    await sim.until(() => wiped.health().ready, 3 * ALIVE_MS)
    expect(sim.warnings).toContainEqual(expect.stringMatching(/^c: A process came back without its disk/))
    expect(wiped.map('arrivals').has('d')).toBe(true)
  })

  it('a joining process whose first request times out skips the members that have exited since it probed them', {
    tags: 'slow',
  }, async () => {
    await sim.bootstrap(['a', 'b', 'c', 'd', 'e'])
    await sim.makeLeader('a')
    const asked = new Set<string>()
    const transport = sim.network.transport('new')
    const send = transport.send.bind(transport)
    transport.send = (to, message) => {
      if (message.type === 'membershipRequest') asked.add(to.id)
      if (to.id !== 'b') send(to, message)
    }

    // All three addresses answer the probe. Then b and c exit, before the request to b arrives.
    await sim.open('new', { join: ['b', 'c', 'a'], transport })
    await sim.until(() => asked.has('b'))
    for (const id of ['b', 'c']) await sim.kill(id)

    // An unanswered request is abandoned after 800 ms, so there is time for only one.
    await sim.run(1_200)
    expect(sim.members).toContain('new')
    expect([...asked]).toEqual(['b', 'a'])
  })
})

describe('close', () => {
  it('close leaves no timer behind if the process is still waiting for the other initial members', async () => {
    await sim.open('a', { members: { a: 'a', b: 'b' }, join: undefined })
    await sim.close('a')
    await sim.run(0)
    expect(sim.clock.timerCount).toBe(0)
  })

  it('close({ leave: true }) still leaves the cluster if an abort listener calls close again', {
    tags: 'slow',
  }, async () => {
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
