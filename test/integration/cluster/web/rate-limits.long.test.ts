// express-rate-limit and @fastify/rate-limit on three members, with requests distributed round-robin.
import fastifyRateLimit, { type RateLimitPluginOptions } from '@fastify/rate-limit'
import express from 'express'
import { type Options, rateLimit } from 'express-rate-limit'
import { fastify } from 'fastify'
import { rateLimitStore } from 'helios-raft/cluster'
import { describe, expect, it } from 'vitest'
import { serveExpress, serveFastify, threeMembers, times, Visitor } from './site.js'

const HOUR = 3_600_000
const members = threeMembers()
let sites = 0

const keyOf = ({ headers }: { readonly headers: Record<string, unknown> }): string => String(headers['x-key'])

async function expressSite(options: Partial<Options>) {
  const name = `limit ${++sites}`
  /** Errors and warnings from the package's own validation of the store. */
  const complaints: unknown[] = []
  const logger = { error: (error: unknown) => complaints.push(error), warn: (error: unknown) => complaints.push(error) }
  const stores = members.map((cluster) => rateLimitStore(cluster, name))
  const limiters = stores.map((store) => rateLimit({ windowMs: HOUR, keyGenerator: keyOf, store, logger, ...options }))
  const refunds: Promise<void>[] = []
  for (const store of stores) {
    const { decrement } = store
    store.decrement = (key) => refunds[refunds.push(decrement(key)) - 1]!
  }
  const urls = limiters.map((limiter, at) => {
    const second = rateLimit({
      limit: 1_000,
      logger,
      keyGenerator: keyOf,
      legacyHeaders: false,
      store: rateLimitStore(members[at]!, `${name}b`),
    })
    const app = express().use(limiter)
    app.get('/', (_, response) => void response.send('ok'))
    app.get('/twice', second, (_, response) => void response.send('ok'))
    app.get('/wrong', (_, response) => void response.sendStatus(401))
    return serveExpress(app)
  })
  const visitor = new Visitor(await Promise.all(urls))
  /** The package refunds a request only after sending its response, so this waits for refunds between requests. */
  const settledStatuses = async (...paths: readonly string[]): Promise<number[]> => {
    const statuses: number[] = []
    for (const path of paths) {
      statuses.push((await visitor.open(path)).status)
      await Promise.all(refunds)
      await Promise.all(members.map((cluster) => cluster.sync()))
    }
    return statuses
  }
  return { visitor, limiters, complaints, settledStatuses }
}

async function fastifySite(options: RateLimitPluginOptions) {
  const name = `limit ${++sites}`
  const urls = members.map(async (cluster) => {
    const app = fastify()
    await app.register(fastifyRateLimit, {
      timeWindow: HOUR,
      keyGenerator: keyOf,
      store: rateLimitStore(cluster, name),
      ...options,
    })
    app.get('/', () => 'ok')
    for (const path of ['/own', '/other']) app.get(path, { config: { rateLimit: { max: 2 } } }, () => 'ok')
    for (const path of ['/send', '/resend']) {
      app.get(path, { config: { rateLimit: { max: 2, groupId: 'codes' } } }, () => 'ok')
    }
    const manual = { manual: app.createRateLimit({ max: 3 }), second: app.createRateLimit({ max: 4 }) }
    app.get<{ Params: { which: 'manual' | 'second'; how: string } }>(
      '/:which/:how',
      { config: { rateLimit: false } },
      async (request) => {
        const { which, how } = request.params
        const result = await manual[which](request, { increment: how !== 'read', refund: how === 'refund' })
        return result.isAllowed ? '' : String(result.remaining)
      },
    )
    return serveFastify(app)
  })
  return { visitor: new Visitor(await Promise.all(urls)), name }
}

describe.each([
  ['express-rate-limit', (limit: number | (() => number)) => expressSite({ limit })],
  ['@fastify/rate-limit', (max: number | (() => number)) => fastifySite({ max })],
])('%s', (_, siteWith) => {
  it.each([
    ['a number', 5],
    ['a function', () => 5],
  ])(
    'the x-ratelimit-remaining header counts down across all processes when the rate limit is given as %s',
    async (_, limit) => {
      const { visitor } = await siteWith(limit)
      const seen: string[] = []
      for (let count = 0; count < 7; count++) {
        const { status, headers } = await visitor.open('/')
        seen.push(`${status} ${headers.get('x-ratelimit-remaining')}`)
      }
      expect(seen).toEqual(['200 4', '200 3', '200 2', '200 1', '200 0', '429 0', '429 0'])
    },
  )

  it('a cluster-wide rate limit of 100 admits exactly 100 of 300 concurrent requests, and a later request gets a Retry-After header', async () => {
    const { visitor } = await siteWith(100)
    const pages = (await Promise.all(times(10, 0).map(() => visitor.statuses(...times(30, '/'))))).flat()
    expect([200, 429].map((status) => pages.filter((each) => each === status).length)).toEqual([100, 200])
    expect(Math.ceil(Number((await visitor.open('/')).headers.get('retry-after')) / 600)).toBe(6)
  })

  it('the rate limiter counts requests separately for each client key, including empty and very long keys', async () => {
    const { visitor } = await siteWith(1)
    const keys = ['', 'ada', '__proto__', `${'x'.repeat(5_000)}1`, `${'x'.repeat(5_000)}2`]
    const statuses: number[] = []
    for (const key of [...keys, ...keys]) statuses.push((await visitor.open('/', { 'x-key': key })).status)
    expect(statuses).toEqual([...times(5, 200), ...times(5, 429)])
  })

  it('a rate limit of 0 rejects every request with HTTP 429', async () => {
    expect(await (await siteWith(0)).visitor.statuses('/', '/')).toEqual([429, 429])
  })
})

describe('express-rate-limit', () => {
  it("rateLimitStore triggers none of express-rate-limit's validation warnings, even when a request passes through two limiters", async () => {
    const { visitor, complaints } = await expressSite({ limit: 5, standardHeaders: 'draft-8' })
    expect(await visitor.statuses('/twice', '/twice')).toEqual([200, 200])
    expect(complaints).toEqual([])
  })

  it("express-rate-limit's getKey and resetKey read and reset a client's cluster-wide request count from any process", async () => {
    const { visitor, limiters, settledStatuses } = await expressSite({ limit: 4, keyGenerator: () => 'ada' })
    expect(await limiters[0]!.getKey('ada')).toBeUndefined()
    await visitor.statuses('/', '/')
    expect(await limiters[2]!.getKey('ada')).toEqual({ totalHits: 2, resetTime: expect.any(Date) })
    expect(await visitor.statuses(...times(5, '/'))).toEqual([200, 200, 429, 429, 429])
    // The declared type hides that it returns a promise.
    await Promise.resolve(limiters[1]!.resetKey('ada'))
    expect(await Promise.all(limiters.map(async (limiter) => limiter.getKey('ada')))).toEqual(times(3, undefined))
    expect(await settledStatuses(...times(5, '/'))).toEqual([200, 200, 200, 200, 429])
  })

  it("with express-rate-limit's skipSuccessfulRequests, only failed requests count toward the rate limit", async () => {
    const { settledStatuses } = await expressSite({ limit: 2, skipSuccessfulRequests: true })
    expect(await settledStatuses(...times(7, '/'), ...times(3, '/wrong'), '/')).toEqual([
      ...times(7, 200),
      401,
      401,
      429,
      429,
    ])
  })

  it("with express-rate-limit's skipFailedRequests, a request rejected with 429 does not give the client any quota back", async () => {
    const { settledStatuses } = await expressSite({ limit: 2, skipFailedRequests: true })
    expect(await settledStatuses(...times(4, '/wrong'), ...times(9, '/'))).toEqual([
      ...times(4, 401),
      200,
      200,
      ...times(7, 429),
    ])
  })
})

describe('@fastify/rate-limit', () => {
  it('with @fastify/rate-limit, a route with its own limit has a separate request count, and routes with the same groupId share a count', async () => {
    const { visitor } = await fastifySite({ max: 1 })
    expect(await visitor.statuses('/own', '/own', '/own', '/other', '/', '/')).toEqual([200, 200, 429, 200, 200, 429])
    expect(await visitor.statuses('/send', '/resend', '/send')).toEqual([200, 200, 429])
  })

  it.each([
    ['a short key', 'ada'],
    ['a key that is stored as a hash', 'ada'.repeat(30)],
  ])("with @fastify/rate-limit, resetKey ends every route's window of %s, and no other key's", async (_, key) => {
    let client = key
    const { visitor, name } = await fastifySite({ max: 2, keyGenerator: () => client })
    const paths = ['/', '/own', '/send']
    const other = `${key}codes`
    for (client of [other, key]) {
      await visitor.statuses(...paths, ...paths, '/manual/count')
      expect(await visitor.statuses(...paths)).toEqual([429, 429, 429])
    }
    await rateLimitStore(members[1]!, name, { waitMs: 20_000 }).resetKey(key)
    await Promise.all(members.map((cluster) => cluster.sync()))
    expect(await visitor.statuses(...paths)).toEqual([200, 200, 200])
    expect(await visitor.read('/manual/read')).toEqual(['3'])
    client = other
    expect(await visitor.statuses(...paths)).toEqual([429, 429, 429])
  })

  it("with @fastify/rate-limit's createRateLimit, checking the remaining quota does not use any, and refunds never raise it above the limit", async () => {
    const { visitor } = await fastifySite({})
    const steps = ['read', 'count', 'count', 'read', 'read', 'refund', 'read', 'refund', 'refund', 'read']
    const remaining: string[] = []
    for (const how of steps) {
      remaining.push(...(await visitor.read(`/manual/${how}`)))
      await Promise.all(members.map((cluster) => cluster.sync()))
    }
    expect(remaining.join(' ')).toBe('3 2 1 1 1 2 2 3 3 3')
    expect(await visitor.read('/manual/count', '/second/count')).toEqual(['2', '3'])
  })

  it("with @fastify/rate-limit's ban option, a client that keeps exceeding the rate limit gets 403 from every process", async () => {
    const { visitor } = await fastifySite({ max: 1, ban: 2 })
    expect(await visitor.statuses(...times(3, '/'))).toEqual([200, 429, 429])
    await Promise.all(members.map((cluster) => cluster.sync()))
    expect(await visitor.statuses(...times(3, '/'))).toEqual(times(3, 403))
  })

  it.each(['continueExceeding', 'exponentialBackoff'])(
    'registering @fastify/rate-limit with %s fails at startup',
    async (option) => {
      await expect(fastifySite({ [option]: true })).rejects.toThrow(`${option} would cost a write`)
    },
  )
})

describe('rateLimitStore', () => {
  const store = () => rateLimitStore(members[0]!, 'wrong')
  it.each([
    [() => (store() as unknown as () => void)(), /not a middleware.*rateLimit\({ store }\)/],
    [() => rateLimitStore(Promise.resolve() as never, 'api'), /first argument of rateLimitStore.*await openCluster/],
    [() => rateLimitStore(members[0]!, undefined as never), /name of the rate limit is undefined/],
    [() => rateLimitStore(members[0]!, 'api', { limit: 5 } as never), /unknown option of rateLimitStore 'limit'/],
    [() => rateLimitStore(members[0]!, 'api', { failOpen: 'no' as never }), /failOpen is 'no'/],
    [() => store().take(undefined as never, { limit: 1, windowMs: 1 }), /key of take is undefined/],
    [() => store().take('ada', undefined as never), /use \{ limit, windowMs \}/],
    [() => store().take('ada', { limit: 0.5, windowMs: 1 }), /limit is 0.5/],
    [() => store().take('ada', { limit: 1, windowMs: Number.NaN }), /window of a rate limit is NaN/],
    [() => store().increment('ada'), /has no window/],
  ])('rateLimitStore explains an invalid argument (case %#)', async (call, message) => {
    await expect((async () => call())()).rejects.toThrow(message)
  })
})
