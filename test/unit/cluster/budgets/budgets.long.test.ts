// Tests the storage budgets through the public API: agreement on limits, floods of sessions and cache entries,
// upgrades, usage and logs.
import { promisify } from 'node:util'
import { type Cluster, type ClusterLimits, keyvStore, rateLimitStore, sessionStore } from 'helios-raft/cluster'
import { prometheusInstrumentation } from 'helios-raft/prometheus'
import { Registry } from 'prom-client'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { ALIVE_MS, ProcessCluster } from '../process-cluster.js'

const IDS = ['a', 'b', 'c']
const OVERLOADED = { code: 'RAFT_OVERLOADED' }
const TEXT = 'x'.repeat(500)

let all: ProcessCluster
beforeEach(() => {
  all = new ProcessCluster()
})
afterEach(() => all.stop())

const namesOf = (prefix: string, count: number): string[] => Array.from({ length: count }, (_, at) => prefix + at)
const logged = (text: string): string[] => all.warnings.filter((line) => line.includes(text))

async function inTurn(names: readonly string[], call: (name: string) => Promise<unknown>): Promise<void> {
  await all.settled(names.reduce<Promise<unknown>>((last, name) => last.then(() => call(name)), Promise.resolve()))
}

/**
 * Opens a process with these limits. Pass `maxVersion` in `node` to block state version 4, as an older member would.
 */
function open(id: string, limits?: ClusterLimits, node: object = {}): Promise<Cluster> {
  const warn = (_: object, text: string): void => void all.warnings.push(`${id}: ${text}`)
  const logger = { debug() {}, info() {}, warn, error: warn }
  return all.open(id, { limits, ...(id === 'a' && { join: undefined }), node: { clock: all.clock, logger, ...node } })
}

async function restart(id: string, limits?: ClusterLimits): Promise<Cluster> {
  await all.close(id)
  const cluster = await all.open(id, { limits, ...(all.running.size === 0 && { join: undefined }) })
  await all.run(3 * ALIVE_MS)
  return cluster
}

function sessionsOf(cluster: Cluster, options = {}) {
  const { get, set, touch } = sessionStore(cluster, options)
  const save = promisify<string, object, void>(set)
  return {
    get: promisify(get),
    save: (id: string) => save(id, { text: TEXT }),
    touch: (id: string) => promisify<string, object, void>(touch)(id, { text: TEXT }),
  }
}

describe('the option limits', () => {
  const inForce = (): unknown[] => [...all.running.values()].map((cluster) => cluster.usage().jobs.maxItems)

  it('the cluster uses the lowest storage limit of any member, even of a stopped member, until every member has a higher limit', async () => {
    await all.bootstrap(IDS, (id) => ({ limits: { jobs: id === 'c' ? 10 : 20 } }))
    await all.run(3 * ALIVE_MS)
    expect(inForce()).toEqual([10, 10, 10])
    await all.close('c')
    await restart('a', { jobs: 30 })
    expect(inForce()).toEqual([10, 10])
    await all.open('c', { limits: { jobs: 30 } })
    await all.run(3 * ALIVE_MS)
    expect(inForce()).toEqual([20, 20, 20])
    await restart('b')
    expect(inForce()).toEqual([30, 30, 30])
  })

  it("a diskless process with lower limits does not lower the cluster's limits, and logs a warning", async () => {
    await all.bootstrap(['a'], () => ({ limits: { jobs: 20 } }))
    await all.add('script', { storage: undefined, limits: { jobs: 1, memoryBytes: 1_024 } })
    await all.run(3 * ALIVE_MS)
    expect([inForce(), logged('script: The cluster allows more').length]).toEqual([[20, 20], 1])
  })

  it('the option limits applies to the first writes of a new cluster, and to the first writes after a restart with lower limits', async () => {
    const accepted = async (calls: Promise<unknown>[]): Promise<number> =>
      (await all.settled(Promise.allSettled(calls))).filter(({ status }) => status === 'fulfilled').length
    const first = await open('a', { mapBytes: 5_100, jobs: 20 })
    const sets = accepted(namesOf('k', 30).map((key) => first.map('m').set(key, TEXT)))
    expect(await sets).toBe(10)
    expect(await accepted(namesOf('j', 30).map((data) => first.queue('q').add(data)))).toBe(20)
    await all.close('a')
    await open('a', { jobs: 40 })
    await all.run(3 * ALIVE_MS)
    await all.close('a')
    const lowered = await open('a', { jobs: 25 })
    expect(await accepted(namesOf('j', 30).map((data) => lowered.queue('q').add(data)))).toBe(5)
  })

  it('the limit on jobs applies even if the jobs are the very first writes of a new cluster', async () => {
    const queue = (await open('a', { jobs: 5 })).queue('q')
    await all.settled(Promise.allSettled(namesOf('j', 30).map((data) => queue.add(data))))
    expect(queue.counts.waiting).toBe(5)
  })
})

describe('the budgets of stores and jobs', () => {
  const LIMITS = { sessionBytes: 40_000, cacheBytes: 20_000, mapBytes: 2_000, memoryBytes: 20_000 }
  let cluster: Cluster
  beforeEach(async () => {
    cluster = await open('a', LIMITS)
    await all.run(3 * ALIVE_MS)
  })

  it.each([
    ['sessionBytes', {}],
    ['maxSessions', { maxSessions: 20 }],
  ])(
    "a flood of new sessions beyond %s evicts no returning user's session, and blocks no login or map write",
    async (_, options) => {
      const store = sessionsOf(cluster, options)
      await inTurn(['reads', 'touches'], store.save)
      await all.settled(Promise.all([store.get('reads'), store.touch('touches')]))
      await inTurn([...namesOf('visitor', 100), 'login', 'next visitor'], store.save)
      await all.settled(cluster.map('settings').set('banner', TEXT))
      await all.run(100)
      const found = ['reads', 'touches', 'login', 'visitor0'].map((id) => cluster.map('sessions').has(id))
      expect(found).toEqual([true, true, true, false])
      const { ratio, evicted, items } = cluster.usage().sessions
      expect([ratio > 0.9 && ratio <= 1, evicted + items]).toEqual([true, 104])
      expect([cluster.usage().maps.ratio < 0.5, cluster.usage().memory.ratio < 0.5]).toEqual([true, true])
      expect(logged('items were evicted')).toHaveLength(1)
    },
  )

  it('a full Keyv cache evicts old entries without blocking logins, while a full store with evict: false refuses writes', async () => {
    const cache = keyvStore(cluster.map('cache'), { evict: true, fresh: false })
    const tokens = keyvStore(cluster.map('tokens'), { evict: false, fresh: false })
    await inTurn(namesOf('page', 100), (key) => cache.set(key, TEXT))
    await all.settled(sessionsOf(cluster).save('login'))
    await inTurn(namesOf('token', 3), (key) => tokens.set(key, TEXT))
    await expect(all.settled(tokens.set('fourth', TEXT))).rejects.toMatchObject(OVERLOADED)
    expect([await cache.has('page0'), await cache.has('page99'), await tokens.has('token0')]).toEqual([
      false,
      true,
      true,
    ])
    expect(cluster.usage().maps.refused).toBe(1)
  })

  it('adding a job fails with RAFT_OVERLOADED when the memory budget is full', async () => {
    const queue = cluster.queue('q')
    await expect(inTurn(namesOf('j', 100), () => queue.add(TEXT))).rejects.toMatchObject(OVERLOADED)
    expect(cluster.usage().memory).toMatchObject({ refused: 1, ratio: expect.closeTo(1, 0) })
  })
})

describe('entries of an older release', () => {
  const SESSION = { data: JSON.stringify({ text: TEXT }), cookie: '{}', until: 9e12 }
  const held = (cluster: Cluster, map: string, keys: string[]): number =>
    keys.filter((key) => cluster.map(map).has(key)).length
  let old: Cluster
  beforeEach(async () => {
    old = await open('a', undefined, { maxVersion: 2 })
  })

  it("after an upgrade to a lower session budget, a flood of visitors evicts an older release's unused sessions, but not those of returning users", async () => {
    const users = namesOf('user', 30)
    await inTurn(users, (id) => old.map('sessions').set(id, SESSION))
    await inTurn(namesOf('visitor', 30), (id) => old.map('sessions').set(id, { ...SESSION, isNew: true }))
    const cluster = await restart('a', { sessionBytes: 10_000 })
    const store = sessionsOf(cluster)
    await all.run(3 * ALIVE_MS)
    await inTurn(users, (id) => store.get(id).then(() => store.save(id)))
    await inTurn(namesOf('crawler', 30), store.save)
    expect([held(cluster, 'sessions', users), held(cluster, 'sessions', namesOf('visitor', 30))]).toEqual([30, 0])
    const { maps, sessions, legacy } = cluster.usage()
    expect([maps.items, sessions.ratio <= 1, legacy.items]).toEqual([0, true, 30])
  })

  it.each([
    ['a namespace', 'keyv', 1],
    ['no namespace', undefined, 0],
  ])(
    "a Keyv store with %s evicts neither the entries that an older release cached nor the application's keys in the same map",
    async (_, namespace, ownKeys) => {
      const keys = ['own', ...namesOf('keyv:old', 30)]
      await inTurn(keys, (key) => old.map('cache').set(key, TEXT))
      const cluster = await restart('a', { cacheBytes: 10_000 })
      const cache = Object.assign(keyvStore(cluster.map('cache'), { evict: true, fresh: false }), { namespace })
      await all.run(3 * ALIVE_MS)
      await inTurn(namesOf('keyv:new', 30), (key) => cache.set(key, TEXT))
      expect([held(cluster, 'cache', keys), await cache.has('keyv:new0')]).toEqual([31, false])
      expect(cluster.usage().maps.items).toBe(ownKeys)
    },
  )

  it("a session store never evicts the application's own keys in the same map", async () => {
    await inTurn(['own'], (key) => old.map('sessions').set(key, { isNew: true }))
    const cluster = await restart('a', { sessionBytes: 10_000 })
    const store = sessionsOf(cluster)
    await all.run(3 * ALIVE_MS)
    await inTurn(namesOf('crawler', 30), store.save)
    expect([cluster.map('sessions').has('own'), cluster.usage().maps.items]).toEqual([true, 1])
  })

  it("right after an upgrade, sessions from an older release don't cause the application's writes to be refused for lack of memory", async () => {
    const users = namesOf('user', 1_500)
    await all.settled(Promise.all(users.map((id) => old.map('sessions').set(id, SESSION))))
    await all.close('a')
    const cluster = await open('a', { memoryBytes: 500_000 })
    sessionsOf(cluster)
    await inTurn(namesOf('setting', 60), (key) => cluster.map('settings').set(key, TEXT))
    await all.run(3 * ALIVE_MS)
    expect(cluster.usage().memory).toMatchObject({ maxBytes: 500_000, refused: 0 })
  })
})

it("when a member with little memory joins, no returning user's session is evicted, and a warning names the member as the data nears its memory limit", async () => {
  await all.bootstrap(['a'])
  const store = sessionsOf(all.of('a'))
  await all.run(3 * ALIVE_MS)
  await inTurn(namesOf('user', 30), (id) => store.save(id).then(() => store.get(id)))
  await inTurn(namesOf('setting', 30), (key) => all.of('a').map('settings').set(key, TEXT))
  await all.open('small', { limits: { memoryBytes: 20_000 } })
  await all.run(6 * ALIVE_MS)
  expect(all.of('a').usage().sessions).toMatchObject({ items: 30, maxBytes: 3_000 })
  expect(logged('a: Another member lowers')).toHaveLength(1)
})

it.each([
  ['bytes', { sessionBytes: 20_000 }, {}],
  ['number', {}, { maxSessions: 20 }],
])(
  "when logins exceed the limit on the %s of sessions, an idle user's session is evicted, but not a session that is still being read",
  async (_, limits, options) => {
    await all.bootstrap(['a'], () => ({ limits }))
    const store = sessionsOf(all.of('a'), options)
    await all.run(3 * ALIVE_MS)
    const logIn = (id: string): Promise<unknown> => store.save(id).then(() => store.get(id))
    await inTurn(['idle', 'active'], logIn)
    await inTurn(namesOf('user', 50), (id) => logIn(id).then(() => store.get('active')))
    expect(['idle', 'active'].map((id) => all.of('a').map('sessions').has(id))).toEqual([false, true])
  },
)

it("a warning names the stopped member whose lower limit keeps the cluster's limit from rising", async () => {
  await all.bootstrap(IDS, () => ({ limits: { mapBytes: 2_100 } }))
  await all.run(3 * ALIVE_MS)
  await inTurn(namesOf('key', 4), (key) => all.of('a').map('m').set(key, TEXT))
  await all.close('c')
  await restart('a', { mapBytes: 10_000 })
  await restart('b', { mapBytes: 10_000 })
  expect(logged('b: Another member lowers')).toHaveLength(1)
})

it.each([
  ['a cache', { evict: true }],
  ['a default store', {}],
])('a Keyv store that is reopened with evict: false takes over the entries that it wrote as %s', async (_, options) => {
  const first = await open('a', { cacheBytes: 10_000 })
  await all.run(3 * ALIVE_MS)
  await all.settled(keyvStore(first.map('tokens'), options).set('token', TEXT))
  const cluster = await restart('a')
  keyvStore(cluster.map('tokens'), { evict: false })
  await all.run(ALIVE_MS)
  const { maps, cache, keyv } = cluster.usage()
  expect([maps.items, cache.items, keyv.items]).toEqual([1, 0, 0])
})

describe('a flood of rate-limit keys', () => {
  const RULE = { limit: 2, windowMs: 900_000 }
  beforeEach(() => all.bootstrap(IDS, () => ({ limits: { rateLimitBytes: 20 * 335 } })))

  it.each([
    ['in the cluster', 1, false],
    ['in the cluster, when all its keys are blocked', 3, false],
    ['during an outage', 3, true],
  ])('a flood of new rate-limit keys does not unblock a blocked key %s', async (_, hits, isCutOff) => {
    const store = rateLimitStore(all.of('a'), 'logins', { failOpen: true })
    await all.run(3 * ALIVE_MS)
    if (isCutOff) all.cutOff('a')
    const flood = namesOf('k', 60).flatMap((key) => Array<string>(hits).fill(key))
    await inTurn(['ada', 'ada'], (key) => store.take(key, RULE))
    await inTurn(flood, (key) => store.take(key, isCutOff ? { ...RULE, limit: 50 } : RULE))
    expect((await all.settled(store.take('ada', RULE))).allowed).toBe(false)
    expect(logged('a: A budget of the cluster is full')).not.toEqual([])
  })

  it('a rate limiter throws for a new key when it is full of blocked keys', async () => {
    const store = rateLimitStore(all.of('a'), 'logins')
    const flood = inTurn(namesOf('k', 19), (key) => store.take(key, { ...RULE, limit: 1 }))
    await expect(flood).rejects.toThrow('nearly all of its keys are blocked')
  })
})

describe('seeing a limit coming', () => {
  it('the warning that a budget is 80% full is repeated only after usage has fallen below 70%', async () => {
    const map = (await open('a', { mapBytes: 10_000 })).map('m')
    const counts: number[] = []
    for (const percent of [79, 81, 75, 85, 60, 85]) {
      await all.settled(map.set('k', 'x'.repeat(percent * 100)))
      await all.run(ALIVE_MS)
      counts.push(logged('at least 80% full').length)
    }
    expect(counts).toEqual([0, 1, 1, 1, 1, 2])
  })

  it('writes refused by a full budget are logged once a minute, and are neither logged nor counted again when the log is replayed', async () => {
    const cluster = await open('a', { mapBytes: 1_024 })
    await all.run(3 * ALIVE_MS)
    await inTurn(namesOf('k', 5), (key) =>
      cluster
        .map('m')
        .set(key, TEXT.repeat(3))
        .catch(() => {}),
    )
    expect([cluster.usage().maps.refused, logged('writes were refused').length]).toEqual([5, 1])
    await all.run(61_000)
    expect(logged('writes were refused')).toHaveLength(2)
    const restarted = await restart('a', { mapBytes: 1_024 })
    expect([restarted.usage().maps.refused, logged('writes were refused').length]).toEqual([0, 2])
  })

  it.each([
    [{}, 'node="a",budget="maps"'],
    [{ budget: 'ours' }, 'node="a",budget="ours",raft_budget="maps"'],
  ])(
    "the Prometheus metrics report each budget's usage without exposing map names, with the labels %j",
    async (labels, text) => {
      const register = new Registry()
      const cluster = await open(
        'a',
        { mapBytes: 2_000 },
        { instrumentation: [prometheusInstrumentation({ register, labels })] },
      )
      await inTurn(['k', 'l'], (key) =>
        cluster
          .map('private')
          .set(key, 'x'.repeat(1_496))
          .catch(() => {}),
      )
      await register.metrics()
      const page = await register.metrics()
      expect(page).toContain(`raft_budget_used_ratio{${text}} 0.75\n`)
      expect(page).toContain(`raft_budget_refused_total{${text}} 1\n`)
      expect(page).not.toContain('private')
    },
  )
})
