// The rate limit and session stores in virtual time: what they write, and how they behave during cluster outages.
import { inspect, promisify } from 'node:util'
import { RaftError } from 'helios-raft'
import { type OutageOptions, type RateLimitStore, rateLimitStore, sessionStore } from 'helios-raft/cluster'
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { type Process, EngineCluster } from '../engine-cluster.js'

const HOUR = 3_600_000
const FAIL_OPEN = { failOpen: true }
let sim: EngineCluster
let all: Process[]
let warnings: string[]

beforeEach(() => start())

async function start(maxVersion?: number): Promise<void> {
  warnings = []
  const warn = (fields: object, text: string): void => void warnings.push(`${text} ${JSON.stringify(fields)}`)
  sim = new EngineCluster(undefined, { logger: { debug() {}, info() {}, warn, error: warn } })
  sim.maxVersion = maxVersion
  all = await sim.startAll()
}
afterEach(async () => {
  vi.useRealTimers()
  await sim.stop()
})

/** Returns the call's result and the virtual time that it took. */
async function timed<T>(call: Promise<T>): Promise<[T, number]> {
  const startedAt = sim.clock.now()
  const result = call.then((value): [T, number] => [value, sim.clock.now() - startedAt])
  return sim.settled(result)
}

describe('rateLimitStore', () => {
  async function storesOf(processes: readonly Process[], options?: OutageOptions): Promise<RateLimitStore[]> {
    const stores = processes.map(({ cluster }) => rateLimitStore(cluster, 'api', options))
    await sim.run(1_000)
    return stores
  }

  /** Sends `requests` requests sequentially, round-robin over the stores, and returns how many were allowed. */
  function passed(
    stores: readonly RateLimitStore[],
    requests: number,
    limit: number,
    windowMs = HOUR,
  ): Promise<number> {
    const ask = async (): Promise<number> => {
      let count = 0
      for (let at = 0; at < requests; at++) {
        if ((await stores[at % stores.length]!.take('ada', { limit, windowMs })).allowed) count += 1
      }
      return count
    }
    return sim.settled(ask())
  }

  function countDraws(): () => number {
    const spy = vi.spyOn(all[0]!.state.parts.rates, 'apply')
    return () => spy.mock.calls.length
  }

  it.each([
    { limit: 5, requests: 12, writes: 6 },
    { limit: 100, requests: 1_000, writes: 103 },
    { limit: 1_000, requests: 900, writes: 240 },
    { limit: 1_000_000, requests: 9_000, writes: 40 },
  ])(
    'a rate limiter with a limit of $limit needs at most $writes writes to the Raft log to check $requests requests',
    async ({ limit, requests, writes }) => {
      const stores = await storesOf(all)
      const draws = countDraws()
      expect(await passed(stores, requests, limit)).toBe(Math.min(limit, requests))
      expect(draws()).toBeLessThanOrEqual(writes)
    },
  )

  it('a thousand concurrent rate limit requests need only two writes', async () => {
    const [store] = await storesOf([all[0]!])
    const draws = countDraws()
    const takes = Array.from({ length: 1_000 }, () => store!.take('ada', { limit: 100, windowMs: HOUR }))
    expect((await sim.settled(Promise.all(takes))).filter(({ allowed }) => allowed)).toHaveLength(100)
    expect(draws()).toBe(2)
  })

  it('a rate limit allows the full quota again in the next window', async () => {
    const stores = await storesOf(all)
    expect(await passed(stores, 20, 10, 5_000)).toBe(10)
    const { leftMs } = await sim.settled(stores[0]!.take('ada', { limit: 10, windowMs: 5_000 }))
    await sim.run(leftMs - 50)
    expect(await passed(stores, 3, 10, 5_000)).toBe(0)
    await sim.run(100)
    expect(await passed(stores, 20, 10, 5_000)).toBe(10)
  })

  it('a rate limiter that is cut off from the cluster stops using the quota that it had reserved once the time window has expired', async () => {
    const [store] = await storesOf([all[0]!])
    await passed([store!], 5, 10_000, 2_000)
    sim.cutOff(all[0]!)
    expect(await passed([store!], 1, 10_000, 2_000)).toBe(1)
    await sim.run(2_000)
    await expect(passed([store!], 1, 10_000, 2_000)).rejects.toThrow("the rate limit 'api' failed")
  })

  it('a rate limiter waits out a leader failover without exceeding the limit', async () => {
    const stores = await storesOf(sim.followers)
    const before = await passed(stores, 50, 100)
    await sim.kill(sim.leader)
    expect(before + (await passed(stores, 200, 100))).toBe(100)
    expect(warnings).toEqual([])
  })

  it('a rate limiter with failOpen that is cut off from the cluster enforces its share of the quota locally, and counts cluster-wide again after reconnecting', async () => {
    const [a, b] = await storesOf(sim.followers, FAIL_OPEN)
    const [lost] = sim.followers
    for (let count = 0; count < 3; count++) await passed([b!], 1, 12)
    await sim.run(100)
    sim.cutOff(lost!)
    expect(await timed(a!.take('ada', { limit: 12, windowMs: HOUR }))).toMatchObject([{ allowed: true }, 3_000])
    expect(await timed(a!.take('ada', { limit: 12, windowMs: HOUR }))).toMatchObject([{ allowed: true }, 0])
    expect(await passed([a!], 20, 12)).toBe(1)
    expect(warnings.filter((line) => line.includes('counted locally in this process'))).toHaveLength(1)
    await sim.run(20_000)
    sim.heal(lost!)
    await sim.run(6_000)
    await sim.settled(a!.take('bob', { limit: 1, windowMs: HOUR }))
    expect((await sim.settled(b!.take('bob', { limit: 1, windowMs: HOUR }))).allowed).toBe(false)
  })

  it('a rate limiter with failOpen counts requests per process until every member supports the state machine version that cluster-wide limits require', async () => {
    const versions = (): number[] => all.map(({ state }) => state.versionInForce)
    await sim.stop()
    await start(2)
    const [old] = sim.followers
    for (const { node } of all) if (node !== old!.node) node.reconfigure({ maxVersion: Number.POSITIVE_INFINITY })
    await sim.run(3_000)
    expect(versions()).toEqual([2, 2, 2])
    const stores = await storesOf(
      all.filter((process) => process !== old),
      FAIL_OPEN,
    )
    expect(await passed(stores, 100, 30)).toBe(20)
    expect(warnings[0]).toContain('rate limits can be used once every member')
    old!.node.reconfigure({ maxVersion: 3 })
    await sim.run(3_000)
    expect(versions()).toEqual([3, 3, 3])
    expect(await passed(stores, 100, 30)).toBe(30)
  })

  it('a rule with blockMs and failOpen waits for state version 4 only once, and is shared as soon as that is active', async () => {
    await sim.stop()
    await start(3)
    const [a, b] = await storesOf(all, FAIL_OPEN)
    const rule = { limit: 1, windowMs: 1_000, blockMs: HOUR }
    await sim.settled(a!.take('ada', rule))
    expect(warnings[0]).toContain('blocks can be used once every member')
    await sim.run(1_000)
    expect((await timed(a!.take('bob', rule)))[1]).toBe(0)
    for (const { node } of all) node.reconfigure({ maxVersion: 4 })
    await sim.run(3_000)
    for (const store of [a, b]) await sim.settled(store!.take('eve', rule))
    await sim.run(2_000)
    expect((await sim.settled(a!.take('eve', rule))).allowed).toBe(false)
  })

  it('a rate limiter distinguishes keys that differ only in a lone surrogate', async () => {
    const [store] = await storesOf([all[0]!])
    const allowed: boolean[] = []
    for (const key of ['\ud800', '\ud801', '\ud800']) {
      allowed.push((await sim.settled(store!.take(key, { limit: 1, windowMs: HOUR }))).allowed)
    }
    expect(allowed).toEqual([true, true, false])
  })

  it('a rate limiter throws when the cluster has too many named limiters', async () => {
    const [store] = await storesOf([all[0]!])
    const apply = vi.spyOn(all[0]!.state.parts.rates, 'apply')
    apply.mockReturnValue({ type: 'full' })
    await expect(passed([store!], 1, 5)).rejects.toThrow('give a limiter a fixed name')
  })

  it('a partitioned rate limiter with failOpen keeps up to 100,000 blocked keys locally, and allows requests for further keys', async () => {
    const [store] = await storesOf([all[0]!], FAIL_OPEN)
    sim.cutOff(all[0]!)
    const allows = async (key: number) => (await store!.take(`${key}`, { limit: 1, windowMs: HOUR })).allowed
    await sim.settled(allows(1))
    for (let key = 2; key <= 100_000; key++) await allows(key)
    const keys = [1, 100_001, 100_001, 10_001, 1]
    expect(await Promise.all(keys.map(allows))).toEqual([false, true, true, false, false])
  })

  it('a rate limit with failOpen is still enforced during an outage, and no event listeners leak, if the application creates a new store for every request', async () => {
    const [lost] = sim.followers
    await storesOf([lost!])
    const listeners = lost!.state.events.listenerCount('raised')
    sim.cutOff(lost!)
    let count = 0
    for (let at = 0; at < 6; at++) count += await passed([rateLimitStore(lost!.cluster, 'api', FAIL_OPEN)], 1, 6)
    expect(count).toBe(2)
    await expect(passed([rateLimitStore(lost!.cluster, 'api')], 1, 6)).rejects.toThrow('failed')
    expect(() => rateLimitStore(lost!.cluster, 'api', { waitMs: '3000' as never })).toThrow('waitMs is')
    rateLimitStore(lost!.cluster, 'another')
    expect(lost!.state.events.listenerCount('raised')).toBe(listeners)
  })

  it('a rate limiter with failOpen warns once a minute, not per request, while the cluster rejects its calls', async () => {
    const [store] = await storesOf([all[0]!], FAIL_OPEN)
    vi.spyOn(all[0]!.engine, 'propose').mockRejectedValue(new RaftError('RAFT_OVERLOADED', 'too many calls wait'))
    expect(await passed([store!], 20, 6)).toBe(2)
    expect(warnings).toHaveLength(1)
    await sim.run(60_000)
    await passed([store!], 20, 6)
    expect(warnings).toHaveLength(2)
  })

  it('rate limiter errors and warnings never include the key', async () => {
    const stores = [...(await storesOf([all[0]!])), ...(await storesOf([all[0]!], FAIL_OPEN))]
    sim.cutOff(all[0]!)
    const calls = stores.flatMap((store) => [
      store.take('lovelace', { limit: 5, windowMs: HOUR }),
      store.resetKey('lovelace'),
    ])
    const told = inspect([await sim.settled(Promise.allSettled(calls)), warnings], { depth: null })
    expect(told).toMatch(/the rate limit 'api' failed.*locally in this process/s)
    expect(told).not.toContain('lovelace')
  })

  it('a rate limiter rejects with RAFT_STOPPED once the cluster is closed', async () => {
    const [store] = await storesOf([all[0]!])
    await sim.settled(all[0]!.cluster.close())
    await expect(passed([store!], 1, 5)).rejects.toMatchObject({ code: 'RAFT_STOPPED' })
  })
})

describe('sessionStore', () => {
  const storeOf = ({ cluster }: Process, options?: OutageOptions) => {
    const { get, set, touch } = sessionStore(cluster, options)
    return {
      get: promisify(get),
      set: promisify<string, object, void>(set),
      touch: promisify<string, object, void>(touch),
    }
  }
  const withEnd = (basket: string) => ({ basket, cookie: { expires: new Date(Date.now() + HOUR) } })

  it.each(['Pwqc', "a' failed: \nPwqc"])(
    'errors from the HTTP session store never reveal the session id (id: %j)',
    async (id) => {
      const { set, touch } = storeOf(all[0]!)
      await sim.settled(set(id, withEnd('bolt')))
      sim.cutOff(all[0]!)
      const calls = [
        set(id, withEnd('nut')),
        set(id, withEnd('x'.repeat(2_000_000))),
        touch(id, { basket: 'bolt', cookie: { path: '/other' } }),
        promisify<string, void>(sessionStore(all[0]!.cluster).destroy)(id),
      ]
      const errors = await sim.settled(Promise.all(calls.map((call) => call.catch((error: unknown) => error))))
      for (const error of errors) {
        expect(error).toMatchObject({ message: expect.stringMatching(/^map 'sessions': (set|delete) failed: /) })
        expect(inspect(error, { depth: null, showHidden: true })).not.toContain('Pwqc')
      }
      expect(errors[1]).toMatchObject({ code: 'RAFT_TOO_LARGE', outcome: 'rejected' })
    },
  )

  it('the HTTP session store returns the most recently saved session, even when it is read on a lagging follower', async () => {
    const [late] = sim.followers
    await sim.settled(storeOf(sim.leader).set('id', { basket: 'old' }))
    await sim.run(100)
    sim.delay(late!, 60)
    await sim.settled(storeOf(sim.leader).set('id', { basket: 'new' }))
    expect(await sim.settled(storeOf(late!).get('id'))).toMatchObject({ basket: 'new' })
  })

  it('the HTTP session store saves a session even if the new value equals the outdated value that a lagging follower still holds', async () => {
    const [late] = sim.followers
    await sim.settled(storeOf(sim.leader).set('id', { basket: 'old' }))
    await sim.run(100)
    sim.delay(late!, 60)
    await sim.settled(storeOf(sim.leader).set('id', { basket: 'new' }))
    await sim.settled(storeOf(late!).set('id', { basket: 'old' }))
    expect(await sim.settled(storeOf(sim.leader).get('id'))).toMatchObject({ basket: 'old' })
  })

  it("extending an HTTP session's expiry (touch) on a lagging follower does not bring back a deleted session", async () => {
    const [late] = sim.followers
    await sim.settled(storeOf(sim.leader).set('id', withEnd('bolt')))
    await sim.run(100)
    sim.delay(late!, 60)
    await sim.settled(sim.leader.cluster.map('sessions').delete('id'))
    vi.setSystemTime(Date.now() + HOUR / 2)
    await sim.settled(storeOf(late!).touch('id', withEnd('bolt')))
    expect(await sim.settled(storeOf(sim.leader).get('id'))).toBeNull()
  })

  it('the HTTP session store finds a saved session on a follower even if the leader crashed before telling that follower of the commit', async () => {
    const { leader, followers } = sim
    const [next] = followers
    await sim.settled(storeOf(leader).set('other', {}))
    sim.cutOff(next!)
    await sim.settled(storeOf(leader).set('id', { basket: 'bolt' }))
    await sim.kill(leader)
    await sim.runUntil(() => next!.node.status().leader === null)
    sim.heal(next!)
    expect(await sim.settled(storeOf(next!).get('id'))).toMatchObject({ basket: 'bolt' })
  })

  it('without a quorum, the HTTP session store with failOpen still serves reads after an initial timeout, but fails to save a modified session', async () => {
    const [a, b, c] = all
    const store = storeOf(a!, FAIL_OPEN)
    await sim.settled(store.set('id', withEnd('bolt')))
    for (const process of [b!, c!]) sim.cutOff(process)
    expect(await timed(store.get('id'))).toMatchObject([{ basket: 'bolt' }, 3_000])
    vi.setSystemTime(Date.now() + HOUR / 2)
    const request = Promise.all([store.get('id'), store.touch('id', withEnd('bolt')), store.set('id', withEnd('bolt'))])
    expect((await timed(request))[1]).toBe(0)
    await expect(sim.settled(store.set('id', withEnd('nut')))).rejects.toMatchObject({ code: 'RAFT_NO_LEADER' })
  })

  it('after a network outage ends, the very first read from the HTTP session store returns up-to-date data', async () => {
    const [lost] = sim.followers
    const store = storeOf(lost!)
    sim.cutOff(lost!)
    await expect(sim.settled(store.get('id'))).rejects.toMatchObject({ code: 'RAFT_NO_LEADER' })
    await sim.run(20_000)
    sim.heal(lost!)
    await sim.run(2_000)
    sim.delay(lost!, 60)
    await sim.settled(storeOf(sim.leader).set('id', { basket: 'new' }))
    expect(await sim.settled(store.get('id'))).toMatchObject({ basket: 'new' })
  })
})
