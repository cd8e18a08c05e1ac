// What a Keyv store does when it is full or a write is refused, before and after state version 7, in virtual time.
import { promisify } from 'node:util'
import { type Cluster, type KeyvStore, keyvStore, sessionStore } from 'helios-raft/cluster'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { ALIVE_MS, ProcessCluster } from '../process-cluster.js'

const TEXT = 'x'.repeat(500)
const TOO_LARGE = 'x'.repeat(1_000_001)
/** Four entries with `TEXT` fit `cacheBytes`, and twenty would fill `mapBytes`. */
const LIMITS = { cacheBytes: 5_000, mapBytes: 10_000 }
/** The `maxVersion` that allows only state version 6, as a member of the previous release does. */
const PREVIOUS = 7

let all: ProcessCluster
beforeEach(() => void (all = new ProcessCluster()))
afterEach(() => all.stop())

async function open(maxVersion = Number.POSITIVE_INFINITY): Promise<Cluster> {
  await all.bootstrap(['a'], () => ({ limits: LIMITS, maxVersion }))
  await all.run(ALIVE_MS)
  return all.of('a')
}

/** Writes 30 entries in turn, and returns how many were accepted. */
async function flood(store: KeyvStore): Promise<number> {
  let accepted = 0
  for (let at = 10; at < 40; at++) {
    if (await all.settled(store.set(`page ${at}`, TEXT).catch(() => false))) accepted += 1
  }
  return accepted
}

it.each([
  [6, PREVIOUS],
  [7, undefined],
])(
  'under state version %i, a full default Keyv store refuses and logs, and leaves space for maps, logins and caches',
  { tags: 'slow' },
  async (_, maxVersion) => {
    const cluster = await open(maxVersion)
    const tokens = keyvStore(cluster.map('tokens'))
    await all.settled(tokens.set('first', TEXT))
    expect(await flood(tokens)).toBe(3)
    await expect(all.settled(tokens.set('first', TEXT.repeat(4)))).rejects.toThrow(/cacheBytes.*evict: true/)
    expect(cluster.usage().keyv).toMatchObject({ refused: 28, evicted: 0 })
    expect(all.warnings).toContainEqual(expect.stringContaining('writes were refused'))

    await all.settled(cluster.map('settings').set('theme', TEXT.repeat(10)))
    await all.settled(promisify<string, object, void>(sessionStore(cluster).set)('login', { user: 'ada' }))
    expect(await flood(keyvStore(cluster.map('cache'), { evict: true }))).toBe(30)
    expect(await all.settled(tokens.get('first'))).toBe(TEXT)
    expect(await all.settled(tokens.set('first', TEXT.toUpperCase()))).toBe(true)
  },
)

it('a full default Keyv store accepts writes again after a delete, and as a cache', { tags: 'slow' }, async () => {
  const map = (await open()).map('tokens')
  const tokens = keyvStore(map)
  await flood(tokens)
  await all.settled(tokens.delete('page 10'))
  expect(await all.settled(tokens.set('new', TEXT))).toBe(true)
  expect(await flood(keyvStore(map, { evict: true }))).toBe(30)
})

it('the entries that the previous release wrote as evictable are kept once state version 7 is in force', {
  tags: 'slow',
}, async () => {
  await all.settled(keyvStore((await open(PREVIOUS)).map('tokens'), { evict: true }).set('old', TEXT))
  await all.close('a')
  const cluster = await open(PREVIOUS)
  const tokens = keyvStore(cluster.map('tokens'))
  await all.run(ALIVE_MS)
  cluster.node.reconfigure({ maxVersion: Number.POSITIVE_INFINITY })
  await all.until(() => cluster.usage().keyv.items === 1)
  await flood(keyvStore(cluster.map('cache'), { evict: true }))
  expect(await all.settled(tokens.get('old'))).toBe(TEXT)
})

it("a default Keyv store without a prefix doesn't take over the entries of a cache in the same map", {
  tags: 'slow',
}, async () => {
  await flood(keyvStore((await open()).map('shared'), { evict: true }))
  await all.close('a')
  const map = (await open()).map('shared')
  const tokens = keyvStore(map)
  keyvStore(map, { evict: true })
  await all.run(ALIVE_MS)
  expect(await all.settled(tokens.set('token', TEXT))).toBe(true)
})

it.each([
  { evict: true, value: TOO_LARGE, why: 'a map', left: undefined },
  { evict: true, value: TEXT.repeat(10), why: 'the budget', left: undefined },
  { evict: undefined, value: TOO_LARGE, why: 'a map', left: 'old' },
  { evict: false, value: TOO_LARGE, why: 'a map', left: 'old' },
])(
  'with evict $evict, a Keyv set that is too large for $why is logged, and leaves $left',
  async ({ evict, value, left }) => {
    const store = keyvStore((await open()).map('pages'), { evict })
    await all.settled(store.set('page', 'old'))
    await expect(all.settled(store.set('page', value))).rejects.toThrow(/bytes/)
    expect(await all.settled(store.get('page'))).toBe(left)
    expect(all.warnings).toContain("a: Keyv's set failed")
  },
)

it("a cache's refused set doesn't delete the value of a later set", async () => {
  const cache = keyvStore((await open()).map('pages'), { evict: true })
  await all.settled(Promise.allSettled([cache.set('page', TOO_LARGE), cache.set('page', 'newer')]))
  expect(await all.settled(cache.get('page'))).toBe('newer')
})
