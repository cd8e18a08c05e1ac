// Tests how the replicated state enforces the budgets of maps, sessions, caches, rate limits and memory.
import * as fc from 'fast-check'
import { beforeEach, describe, expect, it } from 'vitest'
import { BudgetReplica } from './budget-replica.js'

// The bytes that count toward a budget: `ENTRY` for a session or cache entry with a three-character key, and `COUNTER`
// for a rate-limit counter.
const ENTRY = 400
const COUNTER = 335
const SESSION = { budget: 'sessions' }
const CACHE = { budget: 'cache' }
const keysOf = (letter: string, count: number): string[] =>
  Array.from({ length: count }, (_, at) => letter + String(at).padStart(2, '0'))

let replica: BudgetReplica
beforeEach(() => {
  replica = new BudgetReplica()
})

describe.each([
  ['sessionBytes', { sessionBytes: 20 * ENTRY }, SESSION],
  ['maxSessions', {}, { ...SESSION, maxKeys: 20 }],
])('a session store at %s', (_, limits, options) => {
  const save = (keys: string[]): void => keys.forEach((key) => replica.set('s', key, options))
  const logIn = (keys: string[]): void =>
    keys.forEach((key) => {
      save([key])
      replica.mark('s', 'session', key)
    })
  beforeEach(() => replica.limit(limits))

  it('a session store evicts nothing until it is full, and then evicts the oldest session whose user never returned', () => {
    logIn(['ada'])
    save(keysOf('v', 19))
    expect(replica.keys('s')).toHaveLength(20)
    save(['new'])
    expect(replica.keys('s')).toEqual(['ada', ...keysOf('v', 19).slice(1), 'new'])
  })

  it("a full session store keeps every returning user's session during a flood of new sessions, even if each new session is saved twice", () => {
    logIn(keysOf('u', 18))
    save(keysOf('v', 99).flatMap((key) => [key, key]))
    save(['u00'])
    expect(replica.keys('s')).toEqual([...keysOf('u', 18), 'v97', 'v98'])
  })

  it('a session store that is full of returning users still reserves a tenth of its capacity for new sessions', () => {
    logIn(keysOf('u', 20))
    save(['ada', 'bob'])
    expect(replica.keys('s')).toEqual([...keysOf('u', 20).slice(2), 'ada', 'bob'])
  })
})

describe('stores', () => {
  it("full session, cache and rate-limit budgets take no space from each other or from the application's maps and memory", () => {
    replica.limit({ sessionBytes: 5 * ENTRY, cacheBytes: 5 * ENTRY, mapBytes: 77, memoryBytes: 474 })
    for (const key of keysOf('k', 30)) {
      replica.set('s', key, SESSION)
      replica.set('c', key, CACHE)
      replica.draw('api', key)
    }
    expect([replica.keys('s').length, replica.keys('c').length, replica.state.heapBytes]).toEqual([5, 5, 0])
    expect(replica.set('m', 'one').type).toBe('changed')
    expect(replica.set('m', 'two')).toEqual({ type: 'full', limit: 'bytes' })
  })

  it('a full cache evicts from the map with the most cached data, and never evicts keys that the application set directly', () => {
    replica.limit({ cacheBytes: 4 * ENTRY })
    replica.set('small', 'one', CACHE)
    replica.set('large', 'own')
    replica.mark('large', 'cache', 'own')
    for (const key of keysOf('k', 9)) replica.set('large', key, CACHE)
    expect([replica.keys('small'), replica.keys('large')]).toEqual([['one'], ['own', 'k06', 'k07', 'k08']])
  })

  it('a cache entry that is larger than the whole cache budget is refused, and evicts nothing', () => {
    replica.limit({ cacheBytes: ENTRY })
    replica.set('c', 'one', CACHE)
    expect(replica.set('c', 'four', CACHE)).toEqual({ type: 'full', limit: 'cache' })
    expect(replica.keys('c')).toEqual(['one'])
  })

  it('after the cache limit is lowered, each log entry evicts up to 1,000 cache entries, and more log entries are requested until the limit is met', {
    tags: 'slow',
  }, () => {
    for (let key = 1_000; key < 2_200; key++) replica.set('c', String(key), CACHE)
    replica.limit({ cacheBytes: 10 * ENTRY })
    replica.apply(['tick'])
    expect([replica.keys('c').length, replica.state.nextDue() === null]).toEqual([200, false])
    replica.apply(['tick'])
    expect([replica.keys('c').length, replica.state.nextDue()]).toEqual([9, null])
  })

  it("a map write's budget field is ignored under state version 3, and the entry counts toward a budget once a mark command assigns it under version 4", () => {
    const plain = new BudgetReplica(3)
    replica = new BudgetReplica(3)
    for (const key of keysOf('k', 5)) {
      replica.set('s', key, { ...SESSION, maxKeys: 1 })
      plain.set('s', key)
    }
    expect(replica.state.digest()).toBe(plain.state.digest())
    expect(() => replica.mark('s', 'session', 'k00')).toThrow('not a command')
    expect(() => replica.limit({})).toThrow('not a command')
    replica.version = 4
    replica.apply(['tick'])
    replica.limit({ sessionBytes: 3 * ENTRY })
    replica.mark('s', 'newSession', ...keysOf('k', 5))
    expect([replica.keys('s'), replica.usage('maps').items]).toEqual([['k02', 'k03', 'k04'], 0])
  })

  it("lowering the session limit evicts no returning user's session, but stops the session store from growing", () => {
    for (const key of keysOf('k', 20)) replica.set('s', key, SESSION)
    replica.mark('s', 'session', ...keysOf('k', 15))
    replica.limit({ sessionBytes: 10 * ENTRY })
    replica.apply(['tick'])
    expect([replica.keys('s'), replica.state.nextDue()]).toEqual([[...keysOf('k', 15), 'k19'], null])
    for (const key of keysOf('v', 20)) replica.set('s', key, SESSION)
    expect(replica.keys('s')).toEqual([...keysOf('k', 15), 'v19'])
  })

  it('a cache entry from before state version 4 counts toward no budget until a write makes it larger, even after a snapshot restore', async () => {
    replica = new BudgetReplica(3)
    for (const key of ['one', 'two', 'own']) replica.set('c', key)
    replica.version = 4
    replica.apply(['tick'])
    replica.mark('c', 'legacy', 'one', 'two', 'own')
    for (const each of [await replica.twin(), replica]) {
      each.set('c', 'one', CACHE)
      each.set('c', 'two', { ...CACHE, value: new Uint8Array(75) })
      each.set('c', 'own')
      expect((['legacy', 'cache', 'maps'] as const).map((name) => each.usage(name).items)).toEqual([1, 1, 1])
    }
  })
})

describe('the budget keyv', () => {
  const KEYV = { isKeyv: true }
  const FULL = { type: 'full', limit: 'keyv' }
  const itemsOf = (each: BudgetReplica): number[] =>
    (['keyv', 'cache', 'maps'] as const).map((name) => each.usage(name).items)
  beforeEach(() => void (replica = new BudgetReplica(7)))

  it.each([
    [-1, FULL],
    [0, { type: 'changed' }],
    [1, { type: 'changed' }],
  ])(
    'a write that leaves %i bytes of the budget keyv is answered with %o, also after a restore',
    async (left, answer) => {
      replica.limit({ cacheBytes: 2 * ENTRY + left })
      replica.set('k', 'one', KEYV)
      const twin = await replica.twin()
      expect([replica.set('k', 'two', KEYV), twin.set('k', 'two', KEYV)]).toMatchObject([answer, answer])
      expect([twin.state.digest(), twin.keys('k')[0]]).toEqual([replica.state.digest(), 'one'])
    },
  )

  it('above a lowered limit, the budget keyv evicts nothing, and accepts only writes that add nothing', () => {
    for (const key of keysOf('k', 5)) replica.set('k', key, KEYV)
    replica.limit({ cacheBytes: ENTRY })
    expect(replica.set('k', 'k00', KEYV).type).toBe('changed')
    expect(replica.set('k', 'k00', { ...KEYV, value: new Uint8Array(75) })).toEqual(FULL)
    expect([replica.keys('k').length, replica.state.nextDue()]).toEqual([5, null])
  })

  it('a value that grows beyond 256 bytes needs space in the budget keyv for its larger overhead too', () => {
    replica.set('k', 'one', { ...KEYV, value: new Uint8Array(256) })
    replica.limit({ cacheBytes: replica.usage('keyv').bytes + 100 })
    expect(replica.set('k', 'one', { ...KEYV, value: new Uint8Array(257) })).toEqual(FULL)
  })

  it('a snapshot stores the kind keyv as the number 5, which later releases must keep reading', () => {
    replica.set('k', 'one', KEYV)
    expect([...replica.state.parts.maps.save()].at(-1)).toEqual(['one', new Uint8Array(74), 1, 0, 0, 5])
  })

  it('a mark command moves cache entries to the budget keyv, but never back', () => {
    replica.set('k', 'old', CACHE)
    replica.set('k', 'own')
    replica.mark('k', 'keyv', 'old', 'own')
    replica.mark('k', 'cache', 'old')
    expect(itemsOf(replica)).toEqual([1, 0, 1])
  })

  it('under state version 6, the field isKeyv and the kind keyv change nothing, as in a release without them', () => {
    const plain = new BudgetReplica(6)
    replica = new BudgetReplica(6)
    for (const each of [plain, replica]) {
      each.limit({ cacheBytes: ENTRY })
      each.set('k', 'old', CACHE)
      for (const key of keysOf('k', 3)) each.set('k', key, each === plain ? {} : KEYV)
    }
    replica.mark('k', 'keyv', 'old')
    expect([replica.state.digest(), itemsOf(replica)]).toEqual([plain.state.digest(), [0, 1, 3]])
  })
})

describe('memory', () => {
  const ask = (ticket: number): unknown => replica.apply(['locks', 1, { type: 'ask', lock: 'l', ticket, waits: true }])
  const claim = (ticket: number): unknown =>
    replica.apply(['orders', 1, { type: 'claim', key: `k${ticket}`, ticket, by: 'a', forMs: 9_000 }])

  it('above a lowered memory limit, maps refuse new keys but accept deletes and writes that add nothing', () => {
    for (const key of keysOf('k', 9)) replica.set('m', key)
    replica.limit({ memoryBytes: 1_024 })
    expect(replica.set('m', 'new')).toEqual({ type: 'full', limit: 'memory' })
    expect(replica.set('m', 'k00').type).toBe('changed')
    expect(replica.apply(['maps', 1, { type: 'delete', map: 'm', key: 'k01' }]).type).toBe('changed')
  })

  it('locks and the keys of once() can still use a small guaranteed share of the memory limit after maps have filled the rest', () => {
    replica.limit({ memoryBytes: 32 * 500 })
    for (const key of keysOf('k', 40)) replica.set('m', key)
    const full = { type: 'full', limit: 'memory' }
    expect([ask(1), ask(2), claim(1), claim(2)]).toMatchObject([{ type: 'held' }, full, { type: 'claimed' }, full])
  })

  it('a cluster.write whose map changes exceed a lowered limit changes nothing', () => {
    replica.limit({ mapBytes: 100 })
    const changes = ['one', 'two'].map((key) => ({ type: 'set', map: 'm', key, value: new Uint8Array(74) }))
    const refused: unknown[] = []
    replica.state.events.on('pressure', ({ budget, count }) => void refused.push([budget, count]))
    expect(replica.apply(['writes', 1, { type: 'write', changes, jobs: [] }]).type).toBe('mapsFull')
    expect([replica.keys('m'), refused]).toEqual([[], [['maps', 2]]])
  })
})

describe('a full rate limiter', () => {
  const has = (key: string, name = 'logins'): boolean => replica.state.parts.rates.get(name, key) !== undefined
  beforeEach(() => replica.limit({ rateLimitBytes: 20 * COUNTER }))

  it.each([
    ['single requests', { limit: 5 }],
    ['keys just below their limit', { limit: 5, want: 4 }],
    ['keys with higher counts and limits', { limit: 500, want: 100 }],
    ['blocked keys', { limit: 5, want: 9 }],
  ])('a full rate limiter keeps a blocked key during a flood of %s', (_, flood) => {
    replica.draw('logins', 'ada', { limit: 5, want: 5 })
    for (const key of keysOf('k', 99)) replica.draw('logins', key, flood)
    expect([has('ada'), replica.usage('rateLimits').items]).toEqual([true, 18])
  })

  it("a full rate limiter evicts the keys with the lowest counts first if the requests don't state the allowed count", () => {
    replica.draw('logins', 'ada', { want: 6 })
    for (const key of keysOf('k', 99)) replica.draw('logins', key, { want: 5 })
    expect(has('ada')).toBe(true)
  })

  it("a full rate limiter keeps a new key's counter even if all other keys have higher counts", () => {
    for (const key of keysOf('k', 30)) replica.draw('logins', key, { limit: 5, want: 2 })
    replica.draw('logins', 'ada', { limit: 5 })
    replica.draw('logins', 'next', { limit: 5 })
    expect(has('ada')).toBe(true)
  })

  it('a rate limiter that is full of blocked keys refuses new keys but leaves space for other limiters, even after rateLimitBytes is lowered', () => {
    replica.limit({})
    for (const key of keysOf('k', 30)) replica.draw('logins', key, { limit: 1 })
    replica.limit({ rateLimitBytes: 20 * COUNTER })
    expect([replica.draw('logins', 'ada').type, replica.draw('api', 'ada').type]).toEqual(['crowded', 'drawn'])
  })
})

it('a replica that is restored from a snapshot evicts and refuses like the original, and both stay within the budgets', {
  tags: 'slow',
}, async () => {
  const map = fc.constantFrom('a', 'b', 'c')
  const key = fc.constantFrom(...keysOf('k', 12))
  const budget = fc.constantFrom({}, SESSION, { ...SESSION, maxKeys: 3 }, CACHE)
  const kind = fc.constantFrom('own', 'session')
  const step = fc.oneof(
    fc.tuple(map, key, budget, fc.nat(600)).map(([map, key, budget, size]) => {
      return (each: BudgetReplica) => each.set(map, key, { ...budget, value: new Uint8Array(size) })
    }),
    fc.tuple(map, kind, key).map((given) => (each: BudgetReplica) => each.mark(...given)),
    fc.tuple(map, key, fc.nat(3)).map(
      ([map, key, limit]) =>
        (each: BudgetReplica) =>
          each.draw(map, key, { limit }),
    ),
  )
  const steps = fc.array(step, { minLength: 40, maxLength: 60 })
  const property = fc.property(steps, steps, async (before, after) => {
    replica = new BudgetReplica()
    replica.limit({ sessionBytes: 2_500, cacheBytes: 1_000, rateLimitBytes: 6 * COUNTER, memoryBytes: 5_000 })
    for (const run of before) run(replica)
    const twin = await replica.twin()
    expect(after.map((run) => run(twin))).toEqual(after.map((run) => run(replica)))
    expect([twin.state.digest(), twin.state.usage()]).toEqual([replica.state.digest(), replica.state.usage()])
    for (const name of ['sessions', 'cache', 'rateLimits'] as const) {
      expect(replica.usage(name).bytes).toBeLessThanOrEqual(replica.usage(name).maxBytes!)
    }
  })
  await fc.assert(property, { numRuns: 30 })
})
