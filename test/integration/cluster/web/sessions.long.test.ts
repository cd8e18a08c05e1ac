// express-session and @fastify/session on three members, with requests distributed round-robin.
import { promisify } from 'node:util'
import fastifyCookie from '@fastify/cookie'
import fastifySession, { type FastifySessionOptions } from '@fastify/session'
import express from 'express'
import session from 'express-session'
import { fastify } from 'fastify'
import { sessionStore } from 'helios-raft/cluster'
import { afterEach, describe, expect, it, vi } from 'vitest'
import { serveExpress, serveFastify, threeMembers, times, Visitor } from './site.js'

declare module 'express-session' {
  interface SessionData {
    basket: string[]
  }
}
declare module 'fastify' {
  interface Session {
    basket?: string[]
  }
}

const secret = 'a secret that is long enough for both'
const HOUR = 3_600_000
const members = threeMembers()
let sites = 0

/** Blocks a request until the test releases it. */
function gate(): { reached: Promise<void>; pass(): Promise<void>; open(): void } {
  let reach = (): void => {}
  let open = (): void => {}
  const reached = new Promise<void>((resolve) => (reach = resolve))
  const opened = new Promise<void>((resolve) => (open = resolve))
  const pass = (): Promise<void> => {
    reach()
    return opened
  }
  return { reached, pass, open }
}

async function expressSite(options: Partial<session.SessionOptions> = {}) {
  const map = `sessions ${++sites}`
  const slow = gate()
  const urls = members.map((cluster) => {
    const store = sessionStore(cluster, { Store: session.Store, map })
    const app = express().use(session({ secret, resave: false, saveUninitialized: false, store, ...options }))
    app.get('/basket', (request, response) => void response.send((request.session.basket ?? []).join()))
    app.get('/add/:item', (request, response) => {
      request.session.basket ??= []
      request.session.basket.push(request.params.item)
      response.send('added')
    })
    app.get('/logout', (request, response) => void request.session.destroy(() => response.send('out')))
    app.get('/regenerate', (request, response) => void request.session.regenerate(() => response.send('new')))
    app.get('/max-age/:ms', (request, response) => {
      request.session.cookie.maxAge = Number(request.params.ms)
      response.send('set')
    })
    app.get('/slow', async (_, response) => void response.send(await slow.pass()))
    app.get('/remember', (request, response) => {
      request.session.basket = ['login']
      request.session.cookie.maxAge = 100 * HOUR
      response.send('remembered')
    })
    app.get('/stream', async (_, response) => {
      response.flushHeaders()
      await slow.pass()
      response.end()
    })
    app.get('/reload', async (request, response) => {
      await slow.pass()
      request.session.reload((error?: Error) => response.send(error?.message ?? request.session.basket?.join()))
    })
    return serveExpress(app)
  })
  return { visitor: new Visitor(await Promise.all(urls)), map, slow }
}

async function fastifySite(options: Partial<FastifySessionOptions> = {}) {
  const map = `sessions ${++sites}`
  const slow = gate()
  const urls = members.map(async (cluster) => {
    const app = fastify()
    await app.register(fastifyCookie)
    const cookie = { secure: false, ...options.cookie }
    await app.register(fastifySession, {
      secret,
      saveUninitialized: false,
      store: sessionStore(cluster, { map }),
      ...options,
      cookie,
    })
    app.get('/basket', (request) => (request.session.basket ?? []).join())
    app.get<{ Params: { item: string } }>('/add/:item', (request) => {
      request.session.basket ??= []
      request.session.basket.push(request.params.item)
      return 'added'
    })
    app.get('/logout', (request) => request.session.destroy().then(() => 'out'))
    app.get('/regenerate', (request) => request.session.regenerate().then(() => 'new'))
    app.get<{ Params: { ms: string } }>('/max-age/:ms', (request) => {
      request.session.options({ maxAge: Number(request.params.ms) })
      return 'set'
    })
    app.get('/slow-add', async (request) => {
      await slow.pass()
      request.session.basket?.push('late')
      return 'added'
    })
    app.get('/reload', async (request) => {
      await slow.pass()
      await request.session.reload()
      return request.session.basket?.join()
    })
    return serveFastify(app)
  })
  return { visitor: new Visitor(await Promise.all(urls)), map, slow }
}

/** Returns the versions of a map's sessions. A version counts changes, so it shows how often the map was written. */
async function versionsIn(name: string): Promise<unknown[]> {
  await members[0]!.sync()
  const map = members[0]!.map(name)
  return [...map].map(([id]) => map.entryOf(id)?.version)
}

/** Syncs all members, because a write from a lagging process would simply fail its version check. */
const syncAll = (): Promise<unknown> => Promise.all(members.map((cluster) => cluster.sync()))

/** Advances the wall clock that cookies use. Log time ignores such jumps. */
function later(ms: number): void {
  vi.setSystemTime(Date.now() + ms)
}
afterEach(() => void vi.useRealTimers())

describe.each([
  ['express-session', expressSite],
  ['@fastify/session', fastifySite],
])('%s', (_, siteWith) => {
  const forAnHour = { cookie: { maxAge: HOUR } }

  it("each process sees the web session data that the visitor's previous request saved on another process", async () => {
    const { visitor } = await siteWith()
    const items = Array.from({ length: 30 }, (_, at) => `item${at}`)
    await visitor.read(...items.map((item) => `/add/${item}`))
    expect(await visitor.read(...times(3, '/basket'))).toEqual(times(3, items.join()))
  })

  it('no session is stored for a visitor who only reads', async () => {
    const { visitor, map } = await siteWith()
    await visitor.read(...times(3, '/basket'))
    expect(await versionsIn(map)).toEqual([])
  })

  it.each(['/logout', '/regenerate'])(
    "after a request to %s, the visitor's old session cookie is no longer valid on any process",
    async (path) => {
      const { visitor } = await siteWith()
      await visitor.read('/add/bolt')
      const { cookie } = visitor
      await visitor.read(path)
      for (const _ of members) expect((await visitor.open('/basket', { cookie })).text).toBe('')
      expect(await visitor.read('/add/nut', '/basket')).toEqual(['added', 'nut'])
      expect(visitor.cookie).not.toBe(cookie)
    },
  )

  it('session.reload returns what another process saved during the request', async () => {
    const { visitor, slow } = await siteWith()
    await visitor.read('/add/bolt')
    const reloaded = visitor.open('/reload')
    await slow.reached
    await visitor.read('/add/nut')
    slow.open()
    expect((await reloaded).text).toBe('bolt,nut')
  })

  it('the session store renews an unmodified web session only after a tenth of its maxAge has passed, not on every request', async () => {
    const { visitor, map } = await siteWith(forAnHour)
    later(0)
    await visitor.read('/add/bolt')
    const [first] = await versionsIn(map)
    later(0.09 * HOUR)
    await visitor.read(...times(30, '/basket'))
    expect(await versionsIn(map)).toEqual([first])
    later(0.02 * HOUR)
    await visitor.read(...times(30, '/basket'))
    expect(await versionsIn(map)).toEqual([Number(first) + 1])
  })

  it.each([
    ['maxAge', forAnHour, HOUR],
    ['a day if the cookie has no expiry', {}, 24 * HOUR],
  ])('a web session stays alive while it is in use, and an idle session expires after %s', async (_, options, ms) => {
    const { visitor } = await siteWith(options)
    await visitor.read('/add/bolt')
    for (const _ of members) {
      later(0.8 * ms)
      expect(await visitor.read('/basket')).toEqual(['bolt'])
    }
    later(ms)
    expect(await visitor.read('/basket')).toEqual([''])
  })

  it('the session store saves a web session as soon as its cookie is first given a maxAge, even if the expiry time barely changes', async () => {
    const { visitor, map } = await siteWith()
    await visitor.read('/add/bolt')
    const [first] = await versionsIn(map)
    await visitor.read(`/max-age/${25 * HOUR}`)
    expect(await versionsIn(map)).toEqual([Number(first) + 1])
  })

  it("shortening a session cookie's maxAge makes the stored web session expire at the new, earlier time", async () => {
    const { visitor } = await siteWith(forAnHour)
    await visitor.read('/add/bolt', '/max-age/60000')
    later(60_000)
    expect(await visitor.read('/basket')).toEqual([''])
  })
})

describe('a slow express-session request that does not modify the session', () => {
  it.each([
    ['a slow read-only request does not restore a session destroyed in the meantime', '/logout', ''],
    ['a slow read-only request does not overwrite data saved in the meantime', '/add/nut', 'bolt,nut'],
  ])('%s', async (_, path, basket) => {
    const { visitor, slow } = await expressSite({ cookie: { maxAge: HOUR } })
    await visitor.read('/add/bolt')
    const page = visitor.open('/slow')
    await slow.reached
    await visitor.read(path)
    later(HOUR / 2)
    slow.open()
    await page
    expect(await visitor.read('/basket')).toEqual([basket])
  })

  it('a slow read-only request does not overwrite the cookie of a login saved in the meantime', async () => {
    const { visitor, slow } = await expressSite({ cookie: { maxAge: HOUR } })
    await visitor.read('/add/bolt')
    const page = visitor.open('/slow')
    await slow.reached
    await visitor.read('/remember')
    await syncAll()
    slow.open()
    await page
    later(2 * HOUR)
    expect(await visitor.read('/basket')).toEqual(['login'])
  })

  it.each([
    ['does not shorten', 0.8],
    ['does not expire', 1.2],
  ])('a slow streaming response %s a web session that other requests renewed in the meantime', async (_, hours) => {
    const { visitor, slow } = await expressSite({ cookie: { maxAge: HOUR }, rolling: true })
    await visitor.read('/add/bolt')
    const stream = visitor.open('/stream')
    await slow.reached
    for (let half = 0; half < 2; half++) {
      later((hours / 2) * HOUR)
      await visitor.read('/basket')
    }
    await syncAll()
    slow.open()
    await stream
    later(HOUR / 2)
    expect(await visitor.read('/basket')).toEqual(['bolt'])
  })
})

describe('a slow @fastify/session request that modifies the session', () => {
  it.each([
    ['a slow Fastify request does not restore a session destroyed in the meantime', '/logout', ''],
    ['a slow Fastify request does not restore a session regenerated in the meantime', '/regenerate', ''],
    ['a slow Fastify request replaces data saved in the meantime', '/add/nut', 'bolt,late'],
  ])('%s', async (_, path, basket) => {
    const { visitor, slow } = await fastifySite()
    await visitor.read('/add/bolt')
    const { cookie } = visitor
    const page = visitor.open('/slow-add')
    await slow.reached
    await visitor.read(path)
    slow.open()
    expect((await page).status).toBe(200)
    expect((await visitor.open('/basket', { cookie })).text).toBe(basket)
  })
})

describe('sessionStore', () => {
  const storesOf = (options = {}) => {
    const map = `sessions ${++sites}`
    return members.map((cluster) => {
      const store = sessionStore(cluster, { map, ...options })
      const { get, set, compareAndSet, destroy, all, ids, length, clear } = store
      const calls = {
        get: promisify(get),
        set: promisify<string, object, void>(set),
        compareAndSet: promisify<string, string, object, void>(compareAndSet),
        destroy: promisify(destroy),
        clear: promisify(clear),
      }
      return { ...calls, all: promisify(all), ids: promisify(ids), length: promisify(length) }
    })
  }

  it("the session store's ids(), length(), all() and clear() include sessions saved by any process, and expired sessions are not listed", async () => {
    const [a, b, c] = storesOf()
    await a!.set('one', { user: 'ada', cookie: {} })
    await b!.set('two', { since: new Date(0), cookie: { path: '/' } })
    await c!.set('over', { cookie: { expires: new Date(Date.now() + HOUR) } })
    later(HOUR)
    expect([await a!.ids(), await b!.length()]).toEqual([['one', 'two'], 2])
    expect(await c!.all()).toEqual([
      { id: 'one', user: 'ada', cookie: {} },
      { id: 'two', since: '1970-01-01T00:00:00.000Z', cookie: { path: '/' } },
    ])
    await a!.clear()
    expect([await b!.length(), await c!.get('one')]).toEqual([0, null])
  })

  it('only one of three processes that regenerate a web session concurrently succeeds', async () => {
    const stores = storesOf()
    // A session from before @fastify/session 11.2 has its id as its generation.
    await stores[0]!.set('one', { cookie: {} })
    await syncAll()
    const regenerated = stores.map((_, at) => ({ __fastifySessionMetadata: { generation: `new ${at}` }, cookie: {} }))
    const saves = stores.map((store, at) => store.compareAndSet('one', 'one', regenerated[at]!))
    const codes = await Promise.all(saves.map((save) => save.catch((error: { code: string }) => error.code)))
    expect(codes.toSorted()).toEqual(['ENOENT', 'ENOENT', undefined])
    expect(await stores[0]!.get('one')).toEqual(regenerated[codes.indexOf(undefined)])
  })

  it('concurrent saves of one generation of a web session all succeed', async () => {
    const stores = storesOf()
    await stores[0]!.set('one', { cookie: {} })
    await syncAll()
    const [first] = await versionsIn(`sessions ${sites}`)
    await Promise.all(stores.map((store, at) => store.compareAndSet('one', 'one', { at, cookie: {} })))
    expect(await versionsIn(`sessions ${sites}`)).toEqual([Number(first) + stores.length])
  })

  it('the session store deletes a web session that is saved with an expiry date in the past', async () => {
    const [a, b] = storesOf()
    await a!.set('one', { cookie: {} })
    await b!.set('one', { cookie: { expires: new Date(Date.now() - 1) } })
    expect(await versionsIn(`sessions ${sites}`)).toEqual([])
  })

  it('beyond maxSessions, a new session evicts the oldest one, and an update evicts none', async () => {
    const [a] = storesOf({ maxSessions: 2 })
    for (const id of ['one', 'two']) await a!.set(id, {})
    await a!.set('three', {})
    await a!.set('two', { user: 'ada' })
    expect(await a!.ids()).toEqual(['two', 'three'])
  })

  it("the session store's set() reports an error for a session that is unserializable or too large, and get() returns null for empty or oversized ids", async () => {
    const [a] = storesOf()
    await expect(a!.set('one', { big: 1n })).rejects.toThrow(/BigInt/)
    await expect(a!.set('one', { text: 'x'.repeat(1_000_000) })).rejects.toMatchObject({ code: 'RAFT_TOO_LARGE' })
    await expect(a!.set('x'.repeat(1_025), {})).rejects.toMatchObject({ code: 'RAFT_INVALID_OPTION' })
    expect(await Promise.all(['', '__proto__', 'x'.repeat(9_000)].map((id) => a!.get(id)))).toEqual(times(3, null))
  })

  it.each([
    [
      () => session({ secret, resave: false, saveUninitialized: false, store: sessionStore(members[0]!) as never }),
      /Store: session.Store/,
    ],
    [() => sessionStore(Promise.resolve() as never), /sessionStore is a promise.*await openCluster/],
    [() => sessionStore(members[0]!, { Store: session as never }), /not a store class.*{ Store: session.Store }/],
    [() => sessionStore(members[0]!, { Store: (() => {}) as never }), /not a store class.*{ Store: session.Store }/],
    [() => sessionStore(members[0]!, session.Store as never), /is a function.*{ Store: session.Store }/],
    [() => sessionStore(members[0]!, { ttl: 60 } as never), /unknown option of sessionStore 'ttl'/],
    [() => sessionStore(members[0]!, { ttlMs: 0 }), /ttlMs is 0/],
    [() => sessionStore(members[0]!, { waitMs: 0 }), /waitMs is 0/],
  ])('sessionStore explains an invalid argument (case %#)', (call, message) => {
    expect(call).toThrow(message)
  })
})
