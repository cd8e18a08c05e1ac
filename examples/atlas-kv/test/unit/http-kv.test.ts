// The options of /kv requests: conditions, query parameters and key listing. No option is silently ignored.
import type { Hono } from 'hono'
import { beforeEach, describe, expect, it, vi } from 'vitest'
import { httpAppOf, SingleNode } from './single-node.js'

const RAW = 'application/octet-stream'
let node: SingleNode
let app: Hono

beforeEach(() => {
  node = new SingleNode()
  app = httpAppOf(node, (error) => expect(error).toBeUndefined())
})

async function send(method: string, path: string, headers: Record<string, string> = {}, body: string | null = null) {
  const init = { method, headers: { Host: '127.0.0.1:8080', ...headers }, body }
  const response = await app.request(`http://127.0.0.1:8080${path}`, init)
  const text = await response.text()
  const isJson = text !== '' && (response.headers.get('Content-Type') ?? '').startsWith('application/json')
  return { status: response.status, headers: response.headers, text, json: (isJson ? JSON.parse(text) : null) as any }
}
const statusOf = async (...request: Parameters<typeof send>): Promise<number> => (await send(...request)).status
const put = (path: string, value: string, headers: Record<string, string> = {}) =>
  send('PUT', path, headers, JSON.stringify({ value }))

it.each(['/kv/a', '/kv?prefix=a'])('GET %s gives the node nothing to copy', async (path) => {
  await put('/kv/a', 'value')
  const read = vi.spyOn(node, 'read')
  expect((await send('GET', path)).text).toContain('value')
  expect(read.mock.settledResults).toEqual([
    { type: 'fulfilled', value: { value: undefined, index: expect.any(Number) } },
  ])
})

describe('PUT with a JSON body', () => {
  it.each([
    [999, 'not a JSON object'],
    [1_000, 'not a JSON object'],
    [1_001, 'more than 1000 parts'],
  ])('PUT rejects a JSON array of %i items, without parsing it if there are more than 1,000', async (count, reason) => {
    const { status, text } = await send('PUT', '/kv/a', {}, JSON.stringify(Array(count).fill('\\')))
    expect([status, text]).toEqual([400, expect.stringContaining(reason)])
  })

  it("commas inside a JSON string do not count towards a PUT body's limit of 1,000 JSON items, even after an escaped quote", async () => {
    const value = `"${','.repeat(1_001)}`
    expect((await put('/kv/a', value)).status).toBe(201)
    expect((await send('GET', '/kv/a')).json.value).toBe(value)
  })
})

describe('DELETE of a key', () => {
  it('DELETE with If-Match does not delete a value that another client wrote since', async () => {
    const { json } = await put('/kv/a', 'mine')
    const mine = { 'If-Match': `"${json.index}"` }
    await put('/kv/a', 'theirs')
    const refused = await send('DELETE', '/kv/a', mine)
    expect([refused.status, refused.json.error.code]).toEqual([412, 'PRECONDITION_FAILED'])
    expect((await send('GET', '/kv/a')).json.value).toBe('theirs')
    expect((await send('DELETE', '/kv/a', { 'If-Match': '"2"' })).json).toEqual({ deleted: true })
    expect(node.machine.state.get('a')).toBeNull()
  })

  it('DELETE with If-Match still works while a cluster member runs an older release that does not support transactions', async () => {
    node.version = 1
    await put('/kv/a', '1')
    expect(await statusOf('DELETE', '/kv/a', { 'If-Match': '"7"' })).toBe(412)
    expect(await statusOf('DELETE', '/kv/a', { 'If-Match': '"1"' })).toBe(200)
    expect(node.calls.flat()).not.toContain('transaction')
  })

  it('DELETE with If-Match: * requires the key to exist', async () => {
    expect(await statusOf('DELETE', '/kv/a', { 'If-Match': '*' })).toBe(412)
    await put('/kv/a', '1')
    expect(await statusOf('DELETE', '/kv/a', { 'If-Match': '*' })).toBe(200)
    expect(node.machine.state.size).toBe(0)
  })
})

describe('unsupported parameters and headers', () => {
  const CONDITIONS = ['If-Match', 'If-None-Match', 'If-Unmodified-Since', 'Idempotency-Key', 'Content-Range']

  it('an unsupported parameter or header returns 400 and has no effect, on every route except /healthz, /readyz and /version', async () => {
    const routes = app.routes.filter(({ method, path }) => method !== 'ALL' && path !== '/*')
    const seen = new Set(routes.map(({ method, path }) => `${method} ${path.replace(/:\w+/, 'node-2')}`))
    expect(seen.size).toBeGreaterThan(15)
    for (const probe of ['GET /healthz', 'GET /readyz', 'GET /version']) {
      expect(seen.delete(probe)).toBe(true)
      expect([probe, await statusOf('GET', `${probe.slice(4)}?t=1766232000`)]).not.toEqual([probe, 400])
    }
    for (const route of seen) {
      const [method = '', path = ''] = route.split(' ')
      expect([route, await statusOf(method, `${path}?nonsense=1`)]).toEqual([route, 400])
      if (method === 'GET' || path.startsWith('/kv/')) continue
      for (const name of CONDITIONS) {
        expect([route, name, await statusOf(method, path, { [name]: '*' })]).toEqual([route, name, 400])
      }
    }
    expect([node.calls, node.adminCalls]).toEqual([[], []])
  })

  it.each([
    ['DELETE', { 'If-None-Match': '*' }],
    ['DELETE', { 'If-Unmodified-Since': 'Sat, 19 Dec 2026 00:00:00 GMT' }],
    ['PUT', { 'If-Unmodified-Since': 'Sat, 19 Dec 2026 00:00:00 GMT' }],
    ['PUT', { 'Content-Range': 'bytes 0-1/9' }],
    ['GET', { 'If-Unmodified-Since': 'Sat, 19 Dec 2026 00:00:00 GMT' }],
  ])('%s /kv/a with the unsupported header %j returns 400', async (method, headers) => {
    const answer = await send(method, '/kv/a', headers, method === 'PUT' ? '{"value":"1"}' : null)
    expect(answer.status).toBe(400)
    expect(answer.json.error.message).toContain(Object.keys(headers)[0])
    expect(node.calls).toEqual([])
  })
})

describe('PUT with ?ttl=', () => {
  it('?ttl= sets an expiry for both JSON and raw values', async () => {
    expect(await statusOf('PUT', '/kv/a?ttl=5m', {}, '{"value":"1"}')).toBe(201)
    expect(await statusOf('PUT', '/kv/b?ttl=5m', { 'Content-Type': RAW }, 'raw')).toBe(201)
    expect([node.machine.state.get('a')?.expireAt, node.machine.state.get('b')?.expireAt]).toEqual([
      1_300_000, 1_300_000,
    ])
  })

  it('a ttl of Number.MAX_SAFE_INTEGER ms is cut to the most distant expiry that the log takes', async () => {
    expect(await statusOf('PUT', `/kv/a?ttl=${Number.MAX_SAFE_INTEGER}ms`, {}, '{"value":"1"}')).toBe(201)
    expect((await send('GET', '/kv/a')).json.expiresAt).toBe(new Date(1_000_000 + 2 ** 51).toISOString())
  })

  it.each(['ttl=', 'ttl=soon', 'ttl=0s', 'ttl=1m&ttl=5m', 'TTL=5m'])('PUT with ?%s returns 400', async (query) => {
    expect(await statusOf('PUT', `/kv/a?${query}`, {}, '{"value":"1"}')).toBe(400)
    expect(node.calls).toEqual([])
  })

  it('PUT with a TTL in both the query and the body returns 400', async () => {
    expect(await statusOf('PUT', '/kv/a?ttl=5m', {}, '{"value":"1","ttl":"5m"}')).toBe(400)
  })
})

describe('ETags', () => {
  beforeEach(async () => {
    for (const value of ['1', '2', '3']) await put('/kv/a', value)
  })

  it.each([
    ['"3"', 200],
    ['"1", "3"', 200],
    ['"x,y" , , "03"', 200],
    ['*', 200],
    ['W/"3"', 412],
    ['"1","2"', 412],
    ['"of another server"', 412],
    ['3', 400],
    ['"3', 400],
    ['', 400],
  ])('If-Match: %s is evaluated with strong comparison', async (ifMatch, status) => {
    const condition = { 'If-Match': ifMatch }
    expect(await statusOf('GET', '/kv/a', condition)).toBe(status)
    expect((await put('/kv/a', '4', condition)).status).toBe(status)
    await put('/kv/a', '3')
    const { index } = node.machine.state.get('a') ?? {}
    const current = { 'If-Match': ifMatch.replace(/"0?3"/, `"${index}"`) }
    expect(await statusOf('DELETE', '/kv/a', current)).toBe(status)
    expect(node.machine.state.size).toBe(status === 200 ? 0 : 1)
  })

  it.each([
    ['"3"', 304],
    ['W/"3"', 304],
    ['"1", W/"3"', 304],
    ['*', 304],
    ['"2"', 200],
    ['W/"33"', 200],
  ])('If-None-Match: %s is evaluated with weak comparison', async (ifNoneMatch, status) => {
    const answer = await send('GET', '/kv/a', { 'If-None-Match': ifNoneMatch })
    expect([answer.status, answer.headers.get('ETag')]).toEqual([status, '"3"'])
  })

  it('raw and JSON responses have different ETags, but either works in If-Match', async () => {
    const raw = await send('GET', '/kv/a', { Accept: RAW })
    const etag = raw.headers.get('ETag') ?? ''
    expect([raw.text, etag, raw.headers.get('Vary')]).toEqual(['3', '"03"', 'Accept'])
    expect(await statusOf('GET', '/kv/a', { 'If-None-Match': etag })).toBe(200)
    expect(await statusOf('GET', '/kv/a', { 'If-None-Match': etag, Accept: RAW })).toBe(304)
    expect((await put('/kv/a', '4', { 'If-Match': etag })).status).toBe(200)
  })

  it('the response to PUT /kv/:key has an ETag only if a later GET would return exactly the bytes that were uploaded', async () => {
    expect((await put('/kv/b', 'text')).headers.get('ETag')).toBeNull()
    const written = await send('PUT', '/kv/b', { 'Content-Type': RAW }, 'bytes')
    const read = await send('GET', '/kv/b', { Accept: RAW })
    expect([read.text, read.headers.get('ETag')]).toEqual(['bytes', written.headers.get('ETag')])
  })

  it('responses carry Cache-Control: no-cache, so caches must revalidate', async () => {
    for (const path of ['/kv/a', '/kv/none', '/kv', '/healthz', '/admin/status']) {
      expect((await send('GET', path)).headers.get('Cache-Control')).toBe('no-cache')
    }
    expect((await send('GET', '/kv/a', { 'If-None-Match': '*' })).headers.get('Cache-Control')).toBe('no-cache')
  })
})

describe('HEAD of a key', () => {
  it('HEAD returns the same status and headers as GET, without the body', async () => {
    await put('/kv/a', 'grüße')
    const head = await send('HEAD', '/kv/a')
    const get = await send('GET', '/kv/a')
    expect([head.status, head.text]).toEqual([200, ''])
    expect(Object.fromEntries(head.headers)).toEqual(Object.fromEntries(get.headers))
    expect(head.headers.get('Content-Length')).toBe(String(Buffer.byteLength(get.text)))
    expect(await statusOf('HEAD', '/kv/none')).toBe(404)
    expect(await statusOf('HEAD', '/kv/a', { 'If-None-Match': '"1"' })).toBe(304)
  })
})

describe('GET /kv', () => {
  async function pages(path: string): Promise<string[][]> {
    const found: string[][] = []
    for (let next: string | null = path; next !== null;) {
      const { status, json } = await send('GET', next)
      expect(status).toBe(200)
      found.push(json.keys.map(({ key }: { key: string }) => key))
      next = json.next
    }
    return found
  }

  it('GET /kv lists keys and values in key order', async () => {
    await send('PUT', '/kv/b?ttl=5m', {}, '{"value":"2"}')
    await put('/kv/a', '1')
    const { json, headers } = await send('GET', '/kv')
    const expiresAt = new Date(1_300_000).toISOString()
    expect(json).toEqual({
      keys: [
        { key: 'a', value: '1', index: 2, expiresAt: null },
        { key: 'b', value: '2', index: 1, expiresAt },
      ],
      next: null,
    })
    expect(headers.get('X-Raft-Index')).toBe('2')
    node.wallTime = () => 1_300_000
    await put('/kv/a', '1')
    expect(await pages('/kv')).toEqual([['a']])
  })

  it('GET /kv returns each key exactly once for any page size', { tags: 'slow' }, async () => {
    const keys = Array.from({ length: 300 }, (_, i) => `k${(i * 7919) % 1000}`)
    for (const key of [...keys, 'j', 'l']) await put(`/kv/${key}`, '1')
    const sorted = [...keys].sort()
    for (const limit of [1, 7, 100, 300]) {
      const found = await pages(`/kv?prefix=k&limit=${limit}`)
      expect(found.flat()).toEqual(sorted)
      expect(found).toHaveLength(Math.ceil(300 / limit))
    }
    expect((await pages(`/kv?prefix=k&after=${sorted[297]}`)).flat()).toEqual(sorted.slice(298))
  })

  it('GET /kv pagination continues after keys with arbitrary bytes', async () => {
    for (const key of ['a&b=c', 'a+b', 'a/\u00c3\u00bc', 'a\u00ff', 'a\u00ff\u0000']) {
      await node.propose({ type: 'setMany', pairs: [[key, Uint8Array.of(49)]] })
    }
    const found = await pages('/kv?limit=1&prefix=a')
    expect(found).toEqual([['a&b=c'], ['a+b'], ['a/ü'], ['Yf8='], ['Yf8A']])
    expect((await send('GET', '/kv?prefix=a%FF&limit=1')).json.keys[0]).toMatchObject({ keyEncoding: 'base64' })
  })

  it('GET /kv ends a page early when its values are large', { tags: 'slow' }, async () => {
    const value = new Uint8Array(600 * 1024)
    for (const key of ['a', 'b', 'c']) await node.propose({ type: 'setMany', pairs: [[key, value]] })
    expect(await pages('/kv')).toEqual([['a', 'b'], ['c']])
  })

  it.each(['limit=0', 'limit=1001', 'limit=x', 'limit=', 'prefix=a&prefix=b', 'befor=a', 'consistency=x'])(
    'GET /kv?%s returns 400',
    async (query) => {
      expect(await statusOf('GET', `/kv?${query}`)).toBe(400)
      expect(node.calls).toEqual([])
    },
  )
})
