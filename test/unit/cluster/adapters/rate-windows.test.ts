// Several rate-limit rules for one key, in virtual time.
import { promisify } from 'node:util'
import { type OutageOptions, type RateLimitStore, rateLimitStore } from 'helios-raft/cluster'
import { afterEach, describe, expect, it } from 'vitest'
import { EngineCluster } from '../engine-cluster.js'
import { BudgetReplica } from '../state/budget-replica.js'

const BURST = { limit: 2, windowMs: 500 }
const DAILY = { limit: 3, windowMs: 86_400_000 }

describe('rateLimitStore', { tags: 'slow' }, () => {
  let sim: EngineCluster
  let warnings: string[]
  afterEach(() => sim.stop())

  async function start({ maxVersion, ...options }: OutageOptions & { maxVersion?: number } = {}) {
    warnings = []
    const warn = (_: object, text: string): void => void warnings.push(text)
    sim = new EngineCluster(undefined, { logger: { debug() {}, info() {}, warn, error: warn } })
    sim.maxVersion = maxVersion
    const stores = (await sim.startAll()).map(({ cluster }) => rateLimitStore(cluster, 'sms', options))
    return stores as [RateLimitStore, RateLimitStore, RateLimitStore]
  }

  /** Counts one request under each rule concurrently, and returns their counts. */
  async function hitsOf(store: RateLimitStore, ...rules: Parameters<RateLimitStore['take']>[1][]): Promise<number[]> {
    const taken = await sim.settled(Promise.all(rules.map((rule) => store.take('ada', rule))))
    return taken.map(({ hits }) => hits)
  }

  it('two rules for one key count separately, in whichever order the processes use them', async () => {
    const stores = await start()
    for (const [at, store] of stores.entries()) {
      if (at === 1) expect(await hitsOf(store, DAILY, BURST)).toEqual([2, 1])
      else expect(await hitsOf(store, BURST, DAILY)).toEqual([1, at + 1])
      await sim.run(600)
    }
    expect(await sim.settled(stores[0].take('ada', DAILY))).toMatchObject({ allowed: false })
  })

  it("resetKey ends a key's windows and blocks, also in a process that never used their rules", async () => {
    const [a, b] = await start()
    const rules = [{ limit: 0, windowMs: 1_000, blockMs: 60_000 }, DAILY, { limit: 1, windowMs: 30_000 }]
    await hitsOf(a, ...rules)
    expect(await hitsOf(a, ...rules)).toEqual([2, 2, 2])
    await sim.settled(b.resetKey('ada'))
    await sim.run(100)
    expect(await hitsOf(a, ...rules)).toEqual([1, 1, 1])
  })

  it("a block under one rule doesn't move the end of the key's other window", async () => {
    const [store] = await start()
    await hitsOf(store, DAILY, { limit: 0, windowMs: 500, blockMs: 1_000 })
    await sim.run(1_500)
    expect(await hitsOf(store, DAILY, BURST)).toEqual([2, 1])
  })

  it('two Express limiters with one name each read and refund their own window', async () => {
    const [short, long] = await start()
    short.init({ limit: 9, windowMs: 60_000 })
    long.init(DAILY)
    for (const store of [short, short, short, long]) await sim.settled(store.increment('ada'))
    await sim.settled(short.decrement('ada'))
    const counts = await sim.settled(Promise.all([short.get('ada'), long.get('ada')]))
    expect(counts).toMatchObject([{ totalHits: 2 }, { totalHits: 1 }])
  })

  it("Fastify's routes in one group each count, read and refund their own timeWindow", async () => {
    const [Store] = await start()
    const [short, long] = [60_000, 90_000].map((timeWindow) => new Store({ routeInfo: {}, groupId: 'g', timeWindow }))
    const ask = (call: (done: (error: Error | null, count?: object) => void) => void) => sim.settled(promisify(call)())
    for (let at = 0; at < 3; at++) await ask((done) => short!.incr('ada', done, 60_000, 9))
    expect(await ask((done) => long!.incr('ada', done, 90_000, 9))).toMatchObject({ current: 1 })
    await ask((done) => short!.decr('ada', done))
    expect(await ask((done) => short!.read('ada', done))).toMatchObject({ current: 2 })
  })

  it('a timeWindow function of Fastify that returns the time until midnight counts in one window', async () => {
    const [Store] = await start()
    const route = new Store({ timeWindow: () => 0 })
    const counts: unknown[] = []
    for (const leftMs of [90_000, 80_000, 70_000]) {
      counts.push(await sim.settled(new Promise((done) => route.incr('ada', (_, count) => done(count), leftMs, 9))))
    }
    expect(counts).toMatchObject([{ current: 1 }, { current: 2 }, { current: 3 }])
  })

  it("a key's lengths beyond the eighth share a window, which is logged", async () => {
    const [store] = await start()
    const rules = Array.from({ length: 11 }, (_, at) => ({ limit: 5, windowMs: 90_000 - at }))
    expect(await hitsOf(store, ...rules.slice(0, 8))).toEqual([1, 1, 1, 1, 1, 1, 1, 1])
    expect(warnings).toEqual([])
    expect(await hitsOf(store, ...rules.slice(7))).toEqual([2, 1, 2, 3])
    expect(warnings).toEqual([expect.stringContaining('use a fixed windowMs')])
  })

  it('two rules for one key count separately in a cut-off process with failOpen', async () => {
    const [store] = await start({ failOpen: true })
    sim.cutOff({ id: 'a' })
    expect(await hitsOf(store, BURST, DAILY)).toEqual([1, 1])
    await sim.run(600)
    // A local request counts once for each of the three members.
    expect(await hitsOf(store, BURST, DAILY)).toEqual([1, 4])
  })

  it('a window from before state version 7 keeps its count until it ends, and then each rule gets its own', async () => {
    const [store] = await start({ maxVersion: 6 })
    const rule = { limit: 5, windowMs: 10_000 }
    expect(await hitsOf(store, rule, DAILY)).toEqual([1, 2])
    for (const { node } of sim.processes.values()) node.reconfigure({ maxVersion: Number.POSITIVE_INFINITY })
    await sim.runUntil(() => sim.leader.state.versionInForce >= 7)
    expect(await hitsOf(store, DAILY, rule)).toEqual([3, 4])
    await sim.run(10_000)
    expect(await hitsOf(store, DAILY, rule)).toEqual([1, 1])
  })
})

it("a snapshot keeps the length and the limit of each of a key's windows", async () => {
  const replica = new BudgetReplica(7)
  const rules = [{ windowMs: 9_000 }, { windowMs: 8_000, limit: 0 }, { windowMs: 7_000, limit: 4 }]
  for (const [at, rule] of rules.entries()) replica.draw('api', 'ada', { ...rule, want: at + 1 })
  const twin = await replica.twin()
  expect(twin.state.parts.rates.countersOf('api', 'ada')).toEqual(replica.state.parts.rates.countersOf('api', 'ada'))
  expect(rules.map((rule) => twin.draw('api', 'ada', rule).first)).toEqual([2, 3, 4])
  expect(twin.usage('rateLimits').items).toBe(3)
})
