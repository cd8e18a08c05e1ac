// Tests that rate limits count exactly with refunds, with a limit given as a function, and with `blockMs`.
// @module-tag slow
import { type RateLimitStore, rateLimitStore } from 'helios-raft/cluster'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { EngineCluster } from '../engine-cluster.js'

const HOUR = 3_600_000
let sim: EngineCluster
let stores: RateLimitStore[]

beforeEach(async () => {
  sim = new EngineCluster()
  stores = (await sim.startAll()).map(({ cluster }) => rateLimitStore(cluster, 'api'))
  await sim.run(3_000)
})
afterEach(() => sim.stop())

async function hitsOf(count: number, storeAt: (at: number) => RateLimitStore, isRefunded: boolean): Promise<number[]> {
  const hits: number[] = []
  for (let at = 0; at < count; at++) {
    hits.push((await storeAt(at).increment('ada')).totalHits)
    if (isRefunded) await storeAt(at).decrement('ada')
  }
  return hits
}

it.each([() => 5, 100])(
  'a rate limiter with the limit %s reports a count of 1 for each request if every request is refunded',
  async (limit) => {
    for (const store of stores) store.init({ windowMs: HOUR, limit })
    const hits = await sim.settled(hitsOf(120, (at) => stores[at % 3]!, true))
    expect(new Set(hits)).toEqual(new Set([1]))
  },
)

it("a rate limiter whose limit is a function counts exactly when a client's requests move between processes", async () => {
  for (const store of stores) store.init({ windowMs: HOUR, limit: () => 200 })
  const hits = await sim.settled(hitsOf(300, (at) => stores[Math.floor(at / 101)]!, false))
  expect(hits).toEqual(hits.map((_, at) => at + 1))
})

it.each([
  { limit: 100, each: 17, least: 100 },
  { limit: 100, each: 29, least: 100 },
  { limit: 600, each: 17, least: 594 },
])(
  'a rate limit of $limit allows at least $least requests if they move to one process after two other processes have served $each requests each',
  async ({ limit, each, least }) => {
    for (const store of stores) store.init({ windowMs: HOUR, limit })
    await sim.settled(hitsOf(2 * each, (at) => stores[at % 2]!, false))
    const rest = await sim.settled(Promise.all(Array.from({ length: limit }, () => stores[2]!.increment('ada'))))
    const allowed = 2 * each + rest.filter(({ totalHits }) => totalHits <= limit).length
    expect(allowed).toBeGreaterThanOrEqual(least)
    expect(allowed).toBeLessThanOrEqual(limit)
  },
)

it.each([
  { windowMs: 2_000, blockMs: 10_000 },
  { windowMs: HOUR, blockMs: 10_000 },
])(
  "exceeding a rate limit blocks the key on every process for blockMs, and later requests don't extend that time (windowMs: $windowMs)",
  async (times) => {
    const take = (at: number) => sim.settled(stores[at % 3]!.take('ada', { limit: 2, ...times }))
    expect([await take(0), await take(1)]).toMatchObject([1, 2].map((hits) => ({ allowed: true, hits })))
    await sim.run(200)
    expect(await take(0)).toMatchObject({ allowed: false, hits: 3, leftMs: expect.closeTo(10_000, -3) })
    await sim.run(8_000)
    expect(await take(1)).toMatchObject({ allowed: false, leftMs: expect.closeTo(2_000, -3) })
    await sim.run(2_500)
    expect(await take(1)).toMatchObject({ allowed: true, hits: 1 })
  },
)

it('a rate limiter reports the remaining blockMs even if an allowed request shared a log entry with the request that blocked the key', async () => {
  const rule = { limit: 1, windowMs: HOUR, blockMs: 10_000 }
  const takeInAll = () => sim.settled(Promise.all(stores.map((store) => store.take('ada', rule))))
  // Use two stores in one process, so that their `draw` commands are batched into one log entry.
  stores = [1_000, 2_000].map((waitMs) => rateLimitStore(sim.leader.cluster, 'api', { waitMs }))
  await takeInAll()
  const refused = { allowed: false, leftMs: expect.closeTo(10_000, -3) }
  expect(await takeInAll()).toMatchObject([refused, refused])
})

it('a rate limiter rejects a negative blockMs', async () => {
  await expect(stores[0]!.take('ada', { limit: 1, windowMs: 1, blockMs: -1 })).rejects.toThrow('blockMs is -1')
})
