// An idempotency key keeps its first outcome for its time, through every event, and a full budget evicts no key.
// @module-tag slow
import { memoryStorage, restoreBackup } from 'helios-raft'
import { describe, expect, it } from 'vitest'
import { collect, joined, stream } from '../node/backup-helpers.js'
import { Cluster, IDS, PATIENT, track } from './cluster.js'
import { counter } from './counter.js'

const HOUR_MS = 3_600_000
const keyed = (idempotencyKey: string) => ({ idempotencyKey })
const withKeys = (idempotencyKeys: object) => () => counter({}, { idempotencyKeys })

/** Calls with new keys until one is refused. Returns how many were accepted, and the refusal. */
async function fill(cluster: Cluster, id = 'b'): Promise<{ count: number; error: any }> {
  for (let count = 0; ; count++) {
    try {
      await cluster.call(id, 'add', 1, keyed(`fill ${count}`))
    } catch (error) {
      return { count, error }
    }
  }
}

describe('a repeated key', () => {
  it('concurrent calls on every member share one outcome', async () => {
    const cluster = await Cluster.start()
    const calls = [...IDS, ...IDS].map((id) => track(cluster.calls(id).add!(1, keyed('k'))))
    expect(await cluster.endings(...calls)).toEqual([1, 1, 1, 1, 1, 1])
    await cluster.expectEverywhere({ count: 1 })
  })

  it('a retry gets the first result, as a copy of its own, after the state has changed', async () => {
    const cluster = await Cluster.start(() => counter({ list: (state) => [state.rows, state.rows, -0, undefined] }))
    await cluster.call('a', 'put', [1, new Date(1)])
    const first = await cluster.call('b', 'list', undefined, keyed('k'))
    first[0].clear()
    await cluster.call('a', 'drop', 1)
    const rows = new Map([[1, new Date(1)]])
    for (const id of IDS) {
      expect(await cluster.call(id, 'list', undefined, keyed('k'))).toStrictEqual([rows, rows, -0, undefined])
    }
  })

  it('a retry gets the first error, although the transaction would now succeed', async () => {
    const cluster = await Cluster.start(() => counter({ read: (state) => state.rows.get(1).cents }))
    const { message, stack } = await cluster.failure('b', 'read', undefined, keyed('k'))
    await cluster.call('a', 'put', [1, { cents: 1 }])
    expect(await cluster.failure('c', 'read', undefined, keyed('k'))).toMatchObject({
      name: 'TypeError',
      message,
      stack,
    })
  })

  it('another input or transaction is refused, in the same batch and later, and the key keeps its outcome', async () => {
    const cluster = await Cluster.start()
    const { add, echo } = cluster.calls('b')
    for (const _ of ['the same batch', 'a later one']) {
      const calls = [add!(1, keyed('k')), add!(2, keyed('k')), echo!(1, keyed('k')), add!('1', keyed('k'))]
      expect(await cluster.endings(...calls.map(track))).toEqual([1, ...Array(3).fill('RAFT_KEY_REUSED rejected')])
    }
    expect(await cluster.failure('a', 'add', 2, keyed('k'))).toMatchObject({ retryable: false })
    await cluster.expectEverywhere({ count: 1 })
  })

  it("another order of an object's keys is the same input, but another order of an array isn't", async () => {
    const cluster = await Cluster.start()
    await cluster.call('b', 'echo', { x: [{ p: 1, q: 2 }, 3], y: 2 }, keyed('k'))
    const retried = await cluster.call('c', 'echo', { y: 2, x: [{ q: 2, p: 1 }, 3] }, keyed('k'))
    expect(Object.keys(retried)).toEqual(['x', 'y'])
    const error = await cluster.failure('c', 'echo', { x: [3, { p: 1, q: 2 }], y: 2 }, keyed('k'))
    expect(error.code).toBe('RAFT_KEY_REUSED')
  })

  it('a call that the library refuses leaves its key free', async () => {
    const cluster = await Cluster.start(() => counter({ repeat: (_, count) => 'x'.repeat(count) }))
    expect((await cluster.failure('b', 'repeat', 2e6, keyed('k'))).code).toBe('RAFT_TOO_LARGE')
    expect(await cluster.call('b', 'repeat', 2, keyed('k'))).toBe('xx')
  })

  it('a retry after an unknown outcome takes effect once', async () => {
    const cluster = await Cluster.start()
    cluster.isLost = (_, __, to) => to === 'b'
    const first = track(cluster.calls('b').add!(1, { ...keyed('k'), timeoutMs: 50 }))
    expect(await cluster.endings(first)).toEqual(['RAFT_TIMEOUT unknown'])
    await cluster.crash('a')
    cluster.heal()
    expect(await cluster.call('b', 'add', 1, { ...keyed('k'), ...PATIENT })).toBe(1)
    await cluster.expectEverywhere({ count: 1 })
  })
})

describe('the lifetime of a key', () => {
  const KEYS = ['k', '__proto__', '\ud800', '\ud801', '"\n€', 'k'.repeat(256)]

  async function expectKept(cluster: Cluster, id: string): Promise<void> {
    const calls = KEYS.map((key) => track(cluster.calls(id).add!(1, { ...keyed(key), ...PATIENT })))
    expect(await cluster.endings(...calls)).toEqual([1, 2, 3, 4, 5, 6])
    await cluster.expectEverywhere({ count: KEYS.length })
  }

  it.each(['the log', 'a snapshot'])('keys survive a restart of all members from %s', async (source) => {
    const cluster = await Cluster.start()
    await expectKept(cluster, 'b')
    if (source === 'a snapshot') for (const id of IDS) await cluster.compact(id)
    await cluster.crashAll()
    await cluster.startAll()
    await expectKept(cluster, 'c')
  })

  it('a member that has installed a snapshot answers retries as the leader', async () => {
    const cluster = await Cluster.start()
    await cluster.crash('c')
    await expectKept(cluster, 'b')
    for (const id of ['a', 'b']) await cluster.compact(id)
    await cluster.restart('c')
    await cluster.lead('c')
    await cluster.compare()
    await expectKept(cluster, 'a')
  })

  // Feature pair: transactions, restored backup
  it('keys survive a restored backup', async () => {
    const cluster = await Cluster.start()
    await expectKept(cluster, 'b')
    const backup = joined(await cluster.settled(collect(cluster.node('a').backup())))
    const restored = new Cluster(undefined, { ids: ['z'] })
    const storage = memoryStorage()
    await restoreBackup({ ...storage, member: { id: 'z', address: 'z' }, backup: stream(backup) })
    restored.storages.set('z', storage)
    await restored.boot('z', undefined, { bootstrap: undefined })
    await expectKept(restored, 'z')
  })

  it('by default, a key lasts an hour', async () => {
    const cluster = await Cluster.start(undefined, {
      ids: ['a'],
      node: { electionTimeoutMs: 600_000, heartbeatIntervalMs: 60_000 },
    })
    await cluster.call('a', 'add', 1, keyed('k'))
    await cluster.clock.run(HOUR_MS - 100)
    expect(await cluster.call('a', 'add', 1, keyed('k'))).toBe(1)
    await cluster.clock.run(200)
    expect(await cluster.call('a', 'add', 2, keyed('k'))).toBe(3)
    expect(await cluster.call('a', 'add', 2, keyed('k'))).toBe(3)
  })

  // Feature pair: transactions, skewed clock
  it("a follower's wrong clock changes neither when a key expires nor what the members keep", async () => {
    const cluster = await Cluster.start(withKeys({ ttlMs: 3_000 }))
    Object.assign(cluster.skewMs, { b: 2 * HOUR_MS, c: -2 * HOUR_MS })
    await cluster.call('b', 'add', 1, keyed('k'))
    await cluster.clock.run(2_000)
    await cluster.call('b', 'add', 0)
    await cluster.lead('c')
    expect(await cluster.call('b', 'add', 1, keyed('k'))).toBe(1)
    await cluster.compare()
    expect(await cluster.call('b', 'add', 1, keyed('k'))).toBe(2)
    await cluster.expectEverywhere({ count: 2 })
  })

  it("members with different settings keep the same keys, by the leader's", async () => {
    const cluster = await Cluster.start((id) => withKeys(id === 'a' ? {} : { ttlMs: 1, maxBytes: 1 })())
    await cluster.call('b', 'add', 1, keyed('k'))
    await cluster.compare()
    await cluster.lead('b')
    expect(await cluster.call('b', 'add', 1, keyed('k'))).toBe(1)
    await cluster.compare()
    await cluster.expectEverywhere({ count: 1 })
  })
})

describe('a full budget', () => {
  const small = withKeys({ ttlMs: 5_000, maxBytes: 1_000 })

  // Feature pair: transactions, full budget
  it('a new key is refused, while kept keys and calls without a key are served', async () => {
    const cluster = await Cluster.start(small)
    const { count, error } = await fill(cluster)
    expect(error).toMatchObject({ code: 'RAFT_OVERLOADED', outcome: 'rejected', retryable: true })
    expect(error.message).toMatch(/1000 bytes.*option idempotencyKeys/)
    expect(cluster.counted).toEqual(['b RAFT_OVERLOADED'])
    expect(await cluster.call('c', 'add', 1, keyed('fill 0'))).toBe(1)
    expect(await cluster.call('c', 'add', 0)).toBe(count)
  })

  // Feature pair: transactions, burst
  it('a burst of new keys gets as many accepted as single calls do', async () => {
    const { count } = await fill(await Cluster.start(small))
    const cluster = await Cluster.start(small)
    const calls = Array.from({ length: 200 }, (_, at) => track(cluster.calls('b').add!(1, keyed(`fill ${at}`))))
    const expected = calls.map((_, at) => (at < count ? at + 1 : 'RAFT_OVERLOADED rejected'))
    expect(await cluster.endings(...calls)).toEqual(expected)
  })

  it.each(['idling', 'refused calls', 'a restart from snapshots'])(
    'all of it is free again after %s',
    async (event) => {
      const cluster = await Cluster.start(small)
      const { count } = await fill(cluster)
      if (event === 'a restart from snapshots') {
        for (const id of IDS) await cluster.compact(id)
        await cluster.deploy(small)
      }
      for (let step = 0; step < 10; step++) {
        if (event === 'refused calls') await cluster.failure('b', 'add', 1, keyed('more'))
        await cluster.clock.run(450)
      }
      await cluster.clock.run(2_000)
      expect((await fill(cluster)).count).toBe(count)
      await cluster.expectEverywhere({ count: 2 * count })
    },
  )

  it("when commits take more than a second, a refused key doesn't block the calls behind it", async () => {
    const node = { electionTimeoutMs: 5_000, heartbeatIntervalMs: 500 }
    const cluster = await Cluster.start(withKeys({ maxBytes: 1_000 }), { node })
    const { count } = await fill(cluster)
    cluster.delaysOf = () => [600]
    await cluster.clock.run(2_000)
    const { add } = cluster.calls('a')
    const calls = [track(add!(1, { ...keyed('more'), ...PATIENT })), track(add!(1, { timeoutMs: 10_000 }))]
    expect(await cluster.endings(...calls)).toEqual(['RAFT_OVERLOADED rejected', count + 1])
  })
})
