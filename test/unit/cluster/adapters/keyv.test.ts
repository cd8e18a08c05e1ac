// Runs Keyv's published store test suite against a replicated map on three nodes.
import * as vitest from 'vitest'
import keyvTestSuite, { keyvIteratorTests } from '@keyv/test-suite'
import { Keyv } from 'keyv'
import { Keyv as Keyv6 } from 'keyv-6'
import { keyvStore } from '../../../../src/cluster/adapters/keyv.js'
import { MapProcesses } from '../../../support/map-processes.js'

const { afterAll, beforeAll, describe, expect, it } = vitest
type Processes = Awaited<ReturnType<MapProcesses['startAll']>>

describe('keyvStore', () => {
  let processes: Processes
  const stops: (() => Promise<void>)[] = []
  beforeAll(async () => {
    processes = await new MapProcesses(['a', 'b', 'c'], (stop) => stops.push(stop)).startAll()
  })
  afterAll(async () => {
    await Promise.all(stops.map((stop) => stop()))
  })
  const store = (map = 'cache', at = 0) => {
    const process = processes[at]
    if (process === undefined) throw new Error(`there is no process ${at}`)
    return keyvStore(process.maps.map(map))
  }

  describe("Keyv's own test suite", () => {
    keyvTestSuite(vitest, Keyv, store)
    keyvIteratorTests(vitest, Keyv, store)
  })

  it("Keyv's clear() removes only its own namespace, in all processes", { tags: 'slow' }, async () => {
    const sessions = new Keyv({ store: store('shared'), namespace: 'sessions' })
    const cache = new Keyv({ store: store('shared'), namespace: 'cache' })
    await Promise.all(Array.from({ length: 300 }, (_, at) => sessions.set(`${at}`, at)))
    await cache.set('kept', { deep: [1] })
    const elsewhere = new Keyv({ store: store('shared', 1), namespace: 'sessions' })
    await processes[1]?.node.read(() => undefined)
    expect(await elsewhere.get('299')).toBe(299)
    await elsewhere.clear()
    expect([...(processes[1]?.maps.map('shared') ?? [])].map(([key]) => key)).toEqual(['cache:kept'])
  })

  it('keyvStore works with Keyv 6, which prefixes keys with the namespace itself', async () => {
    const sessions = new Keyv6({ store: store('six'), namespace: 'sessions' })
    const cache = new Keyv6({ store: store('six'), namespace: 'cache' })
    await Promise.all([sessions.set('1', { name: 'x' }), sessions.set('2', 2, 60_000), cache.set('1', 'kept')])
    expect(await sessions.get(['1', '2', '3'])).toEqual([{ name: 'x' }, 2, undefined])
    const listed: unknown[] = []
    for await (const entry of sessions.iterator()) listed.push(entry)
    expect(listed).toHaveLength(2)
    await sessions.clear()
    expect([await sessions.has('1'), await cache.get('1')]).toEqual([false, 'kept'])
  })

  it('keyvStore accepts a negative TTL and an infinite TTL', async () => {
    const cache = new Keyv({ store: store('odd') })
    expect([await cache.set('over', 1, -5), await cache.set('never', 2, Number.POSITIVE_INFINITY)]).toEqual([
      true,
      true,
    ])
    expect([await cache.get('over'), await cache.get('never')]).toEqual([undefined, 2])
  })

  it('keyvStore expires the map key when the Keyv value expires', async () => {
    const cache = new Keyv({ store: store('short') })
    await cache.set('gone', 1, 1)
    const map = processes[0]?.maps.map('short')
    while (map?.has('keyv:gone')) await map.set('log time passes', 1)
    expect(await cache.get('gone')).toBeUndefined()
  })
})
