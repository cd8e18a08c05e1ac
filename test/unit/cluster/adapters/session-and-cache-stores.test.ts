// Tests session logouts, session reads on a partitioned process, and Keyv without a key prefix, in virtual time.
import { Readable } from 'node:stream'
import { promisify } from 'node:util'
import { keyvStore, sessionStore } from 'helios-raft/cluster'
import { Keyv } from 'keyv'
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { EngineCluster, type Process } from '../engine-cluster.js'

let sim: EngineCluster
let warnings: string[]

beforeEach(() => start())

async function start(maxVersion?: number): Promise<void> {
  warnings = []
  const warn = (_: object, text: string): void => void warnings.push(text)
  sim = new EngineCluster(undefined, { logger: { debug() {}, info() {}, warn, error: warn } })
  sim.maxVersion = maxVersion
  await sim.startAll()
}
afterEach(async () => {
  vi.restoreAllMocks()
  await sim.stop()
})

function storeIn({ cluster }: Process, options = {}) {
  const store = sessionStore(cluster, options)
  const call = (name: 'get' | 'set' | 'destroy' | 'length' | 'ids', ...values: unknown[]): Promise<any> =>
    (promisify(store[name]) as (...values: unknown[]) => Promise<unknown>)(...values)
  return Object.assign((...values: Parameters<typeof call>) => sim.settled(call(...values)), { begin: call })
}

describe.each([3, 4])('a logout under state version %i', (version) => {
  async function twoStores(options = {}) {
    if (version < 4) await sim.stop().then(() => start(version))
    const here = storeIn(sim.followers[0]!, options)
    const there = storeIn(sim.leader, options)
    await sim.run(3_000)
    expect(sim.leader.state.versionInForce >= 4).toBe(version === 4)
    await there('set', 'id', { user: 'ada' })
    expect(await here('get', 'id')).toMatchObject({ user: 'ada' })
    return { here, there }
  }

  it('a destroyed session is not restored when a request that began before the logout saves it', {
    tags: 'slow',
  }, async () => {
    const { here, there } = await twoStores()
    await there('destroy', 'id')
    expect(await here('get', 'id')).toBeNull()
    await here('set', 'id', { user: 'ada', page: 2 })
    expect(await there('get', 'id')).toBeNull()
    expect(warnings).toEqual([expect.stringContaining('the save was dropped')])
  })

  it("a destroyed session is not restored by a save from a process that hasn't applied the logout yet", {
    tags: 'slow',
  }, async () => {
    const { here, there } = await twoStores()
    sim.delay(sim.followers[0]!, 40)
    await there('destroy', 'id')
    expect(sim.followers[0]!.cluster.map('sessions').has('id')).toBe(true)
    await here('set', 'id', { user: 'ada', page: 2 })
    expect(await there('get', 'id')).toBeNull()
  })

  it('concurrent saves of a live session all succeed without a warning, and the last save wins', {
    tags: 'slow',
  }, async () => {
    const { here, there } = await twoStores()
    await sim.settled(Promise.all([1, 2, 3].map((page) => here.begin('set', 'id', { page }))))
    expect([await there('get', 'id'), warnings]).toMatchObject([{ page: 3 }, []])
  })

  it.each([0, 1_000])(
    "with a logoutMs of %i, a destroyed session's id can be saved again after that time",
    { tags: 'slow' },
    async (logoutMs) => {
      const { here, there } = await twoStores({ logoutMs })
      await here('destroy', 'id')
      await sim.run(logoutMs)
      await here('set', 'id', { user: 'bob' })
      expect(await there('get', 'id')).toMatchObject({ user: 'bob' })
    },
  )
})

describe('sessions', { tags: 'slow' }, () => {
  it("a session can't be saved again if the process learned of its logout from a snapshot", async () => {
    const process = sim.leader
    const store = storeIn(sim.leader)
    const chunks = []
    for await (const chunk of process.state.snapshot()) chunks.push(chunk)
    await store('set', 'id', { user: 'ada' })
    await process.state.restore(
      (async function* () {
        yield* chunks
      })(),
    )
    const propose = vi.spyOn(process.engine, 'propose')
    await store('set', 'id', { user: 'ada', page: 2 })
    expect(propose).not.toHaveBeenCalled()
  })

  it('a session that expired during a request can be saved again, unlike a destroyed session', async () => {
    const store = storeIn(sim.leader, { ttlMs: 500 })
    await store('set', 'id', { user: 'ada' })
    await sim.runUntil(() => !sim.leader.cluster.map('sessions').has('id'))
    await store('set', 'id', { user: 'ada', page: 2 })
    expect(sim.leader.cluster.map('sessions').has('id')).toBe(true)
  })

  it('a partitioned process with failOpen serves the sessions that it has, and returns an error for an unknown session id instead of reporting no session', async () => {
    const isolated = sim.followers[0]!
    const here = storeIn(isolated, { failOpen: true })
    const there = storeIn(sim.leader)
    for (const id of ['known', 'ended']) await here('set', id, { id })
    await here('destroy', 'ended')
    sim.cutOff(isolated)
    await there('set', 'missed', { id: 'missed' })
    expect([await here('get', 'known'), await here('get', 'ended')]).toMatchObject([{ id: 'known' }, null])
    await expect(here('get', 'missed')).rejects.toMatchObject({ code: 'RAFT_NO_LEADER' })
  })

  it("the session store counts sessions without decoding them, and ignores the application's other keys in the map", async () => {
    const store = storeIn(sim.leader)
    await sim.run(3_000)
    await sim.settled(Promise.all(Array.from({ length: 50 }, (_, at) => store.begin('set', `${at}`, { at }))))
    await sim.settled(sim.leader.cluster.map('sessions').set('other', null))
    const entries = [...sim.leader.state.parts.maps.table('sessions')!.entries.values()]
    const reads = entries.flatMap((entry) => [vi.spyOn(entry, 'bytes', 'get'), vi.spyOn(entry, 'value', 'get')])
    vi.spyOn(Date, 'now').mockReturnValue(sim.clock.wallTime())
    expect([await store('length'), (await store('ids')).length]).toEqual([50, 50])
    expect(reads.filter(({ mock }) => mock.calls.length > 0)).toHaveLength(1)
  })
})

describe('Keyv with useKeyPrefix: false', { tags: 'slow' }, () => {
  const keyvOf = (namespace: string) =>
    new Keyv({ store: keyvStore(sim.leader.cluster.map('cache')), namespace, useKeyPrefix: false })
  const storeBare = (key: string, value: string) =>
    sim.settled(sim.leader.cluster.map('cache').set(key, JSON.stringify({ value })))

  it('Keyvs with useKeyPrefix: false keep their namespaces apart, list their keys unprefixed, and clear only their own keys', async () => {
    const users = keyvOf('users')
    const orders = keyvOf('orders')
    await sim.settled(Promise.all([users.set('7', 'Ada'), orders.set('7', 'a book')]))
    expect(await sim.settled(Readable.from(users.iterator!('users')).toArray())).toEqual([['7', 'Ada']])
    await sim.settled(keyvOf('users').clear())
    expect([await sim.settled(users.get('7')), await sim.settled(orders.get('7'))]).toEqual([undefined, 'a book'])
  })

  it('a Keyv with useKeyPrefix: false reads, replaces, deletes and clears the unprefixed keys that an older release stored', async () => {
    for (const key of ['read', 'replaced', 'deleted']) await storeBare(key, 'old')
    const cache = keyvOf('cache')
    await sim.settled(Promise.all([cache.set('replaced', 'new'), cache.delete('deleted')]))
    expect(await sim.settled(cache.get(['read', 'replaced', 'deleted']))).toEqual(['old', 'new', undefined])
    await storeBare('replaced', 'by an older member')
    expect(await sim.settled(cache.get('replaced'))).toBe('by an older member')
    await sim.settled(keyvOf('cache').clear())
    expect(await sim.settled(cache.get(['read', 'replaced']))).toEqual([undefined, undefined])
  })
})

describe('Keyv namespaces', () => {
  const mapIn = (at = 0) => [sim.leader, ...sim.followers][at]!.cluster.map('cache')
  const keyvOf = (namespace: string, at = 0) => new Keyv({ store: keyvStore(mapIn(at)), namespace })
  const storeOld = (key: string, value: string) => sim.settled(mapIn().set(key, JSON.stringify({ value })))

  it("clearing the Keyv namespace 'users' keeps 'users:archive', which only another process has opened", {
    tags: 'slow',
  }, async () => {
    const users = keyvOf('users')
    const archive = keyvOf('users:archive', 1)
    await storeOld('users:archive:6', 'old')
    await sim.settled(Promise.all([users.set('7', 'Ada'), archive.set('7', 'Bob')]))
    await sim.settled(users.clear())
    await sim.run(200)
    expect([await sim.settled(users.get('7')), await sim.settled(archive.get(['6', '7']))]).toEqual([
      undefined,
      ['old', 'Bob'],
    ])
    const listed = await sim.settled(Readable.from(archive.iterator!('users:archive')).toArray())
    expect(listed.map(([, value]) => value)).toEqual(['old', 'Bob'])
  })

  it.each([
    ['users', [undefined, 'old']],
    ['users:archive', ['old', undefined]],
  ])(
    "a key that two nested Keyv namespaces may own is hidden when '%s' is cleared, and deleted after both are",
    { tags: 'slow' },
    async (first, left) => {
      const users = keyvOf('users')
      const archive = keyvOf('users:archive')
      await storeOld('users:archive:7', 'old')
      await sim.settled(keyvOf(first).clear())
      expect([await sim.settled(users.get('archive:7')), await sim.settled(archive.get('7'))]).toEqual(left)
      await sim.settled((first === 'users' ? archive : users).clear())
      expect(mapIn().has('users:archive:7')).toBe(false)
    },
  )

  it('a nested Keyv namespace writes keys that an older release can read until state version 5 is in force', {
    tags: 'slow',
  }, async () => {
    await sim.stop().then(() => start(4))
    await sim.settled(keyvOf('users:archive').set('7', 'Bob'))
    expect([...mapIn()].map(([key]) => key)).toEqual(['users:archive:7'])
  })

  it("Keyv's clear() fails and deletes nothing if two namespaces share one store", async () => {
    const store = keyvStore(mapIn())
    const [users, orders] = ['users', 'orders'].map((namespace) => new Keyv({ store, namespace, throwOnErrors: true }))
    await sim.settled(Promise.all([users!.set('7', 'Ada'), orders!.set('7', 'a book')]))
    await expect(sim.settled(users!.clear())).rejects.toThrow('give each its own keyvStore')
    expect([await sim.settled(users!.get('7')), await sim.settled(orders!.get('7'))]).toEqual(['Ada', 'a book'])
  })
})

it("Keyv's clear() deletes its entries if the program has subscribed to the store's errors", async () => {
  const store = keyvStore(sim.leader.cluster.map('cache'))
  store.on('error', () => {})
  const cache = new Keyv({ store })
  for (const namespace of ['keyv', 'renamed']) {
    cache.namespace = namespace
    await sim.settled(cache.set('price', 10))
    await sim.settled(cache.clear())
    expect(await sim.settled(cache.get('price'))).toBeUndefined()
  }
})

it("keyvStore logs a clear() that is refused or that fails without a majority, since Keyv's own resolves", async () => {
  const store = keyvStore(sim.leader.cluster.map('cache'))
  const users = new Keyv({ store, namespace: 'users' })
  new Keyv({ store, namespace: 'orders' })
  await sim.settled(users.clear())
  expect(warnings.at(-1)).toMatch(/^Keyv's clear failed.*give each its own keyvStore$/)

  const map = sim.leader.cluster.map('codes')
  vi.spyOn(map as typeof map & { sync(): Promise<void> }, 'sync').mockRejectedValue(new Error('no majority'))
  await new Keyv({ store: keyvStore(map) }).clear()
  expect(warnings.at(-1)).toMatch(/^Keyv's clear failed.*no majority$/)
})

it('keyvStore warns if two Keyvs with different namespaces share one store', () => {
  const store = keyvStore(sim.leader.cluster.map('cache'))
  const warningsAfter = (namespace: string) => new Keyv({ store, namespace }) && [...warnings]
  expect(['users', 'users', 'orders'].map(warningsAfter)).toEqual([
    [],
    [],
    [expect.stringContaining('its own keyvStore')],
  ])
})

it('map.entryOf returns expiresAt only for a key with a TTL', { tags: 'slow' }, async () => {
  const map = sim.leader.cluster.map('codes')
  await sim.settled(Promise.all([map.set('stays', 1), map.set('ends', 2, { ttlMs: 60_000 })]))
  expect(map.entryOf('stays')).toEqual({ value: 1, version: 1 })
  expect(map.entryOf('ends')!.expiresAt! - sim.clock.wallTime()).toBeCloseTo(60_000, -3)
})
