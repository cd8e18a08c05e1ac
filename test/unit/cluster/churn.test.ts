// Processes that start and close at awkward moments, including long after the cluster was bootstrapped.
import { memoryStorage } from 'helios-raft'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { Fleet, GONE_MS } from './fleet.js'

let fleet: Fleet

beforeEach(() => {
  fleet = new Fleet()
})
afterEach(() => fleet.stop())

describe('an initial member that lost its disk, after all initial members have left', () => {
  beforeEach(async () => {
    await fleet.found(['a', 'b', 'c'])
    for (const id of ['d', 'e', 'f']) await fleet.add(id)
    for (const id of ['a', 'b', 'c']) await fleet.close(id, { leave: true })
    await fleet.run(GONE_MS)
  })

  it('a wiped initial member rejoins through the join option', async () => {
    const again = await fleet.open('b', { storage: memoryStorage(), join: 'd' })
    await fleet.until(() => again.health().ready)
    expect(again.map('arrivals').has('f')).toBe(true)
  })

  it('wiped initial members that restart together rejoin and do not bootstrap a second cluster', async () => {
    const ids = ['b', 'c', 'a']
    // The other initial members are running before the existing member responds.
    let answer = (): void => {}
    const answered = new Promise<void>((resolve) => (answer = resolve))
    for (const id of ids) {
      const transport = fleet.network.transport(id)
      const whoIsAt = transport.whoIsAt?.bind(transport)
      transport.whoIsAt = (address) => answered.then(() => whoIsAt?.(address) ?? '')
      await fleet.open(id, { storage: memoryStorage(), join: 'd', transport })
    }
    await fleet.run(500)
    answer()
    await fleet.until(() => ids.every((id) => fleet.of(id).health().ready))
    expect(ids.map((id) => fleet.of(id).map('arrivals').has('f'))).toEqual([true, true, true])
  })
})

describe('close', () => {
  it('close leaves no timer behind if the process is still waiting for the other initial members', async () => {
    await fleet.open('a', { members: { a: 'a', b: 'b' }, join: undefined })
    await fleet.close('a')
    await fleet.run(0)
    expect(fleet.clock.timerCount).toBe(0)
  })

  it('close({ leave: true }) still leaves the cluster if an abort listener calls close again', async () => {
    await fleet.found(['a', 'b', 'c'])
    const cluster = fleet.of('c')
    let isLeading = false
    cluster.lead('role', ({ signal }) => {
      isLeading = true
      return new Promise((resolve) => signal.addEventListener('abort', () => resolve(void cluster.close())))
    })
    await fleet.until(() => isLeading)
    await fleet.close('c', { leave: true })
    await fleet.until(() => fleet.members.join() === 'a,b')
  })
})
