// HTTP authentication: which routes are public, what each right allows, and the responses without it.
import type { Hono } from 'hono'
import { beforeEach, describe, expect, it } from 'vitest'
import { accessOf, accessOfUsers } from './access.js'
import { httpAppOf, SingleNode } from './single-node.js'

let node: SingleNode
let app: Hono

/** The connection as the server sees it. */
const connection = { incoming: { socket: { remoteAddress: '10.0.0.1' } } }
const basic = (pair: string) => ({ Authorization: `Basic ${Buffer.from(pair).toString('base64')}` })

async function ask(
  method: string,
  path: string,
  headers: Record<string, string> = {},
  body?: string,
): Promise<Response> {
  const url = `http://127.0.0.1:8080${path}`
  return app.request(url, { method, headers: { Host: '127.0.0.1:8080', ...headers }, body: body ?? null }, connection)
}
const statusOf = async (...request: Parameters<typeof ask>): Promise<number> => (await ask(...request)).status

describe('HTTP with a password', () => {
  beforeEach(async () => {
    node = new SingleNode()
    app = httpAppOf(node, (error) => expect(error).toBeUndefined(), await accessOf({ password: 'geh:eim' }))
  })

  // Atlas KV promise: no password
  it('with a password set, only /healthz, /readyz and /version are accessible without authentication', async () => {
    for (const path of ['/healthz', '/readyz', '/version']) expect(await statusOf('GET', path)).toBe(200)
    for (const path of [
      '/readyz?verbose',
      '/kv',
      '/kv/a',
      '/admin/status',
      '/admin/nodes',
      '/admin/backup',
      '/metrics',
      '/none',
      '/%61dmin/status',
    ]) {
      expect(await statusOf('GET', path)).toBe(401)
    }
    expect(await statusOf('PUT', '/kv/a', {}, '{"value":"1"}')).toBe(401)
    expect(await statusOf('POST', '/admin/snapshot')).toBe(401)
    expect([node.calls, node.adminCalls]).toEqual([[], []])
  })

  it('a 401 response lists the authentication schemes and does not reveal the members', async () => {
    const response = await ask('GET', '/kv/a')
    expect(response.headers.get('WWW-Authenticate')).toBe(
      'Basic realm="atlas-kv", charset="UTF-8", Bearer realm="atlas-kv"',
    )
    expect(await response.json()).toMatchObject({ error: { code: 'UNAUTHORIZED', outcome: 'rejected', leader: null } })
  })

  it('the password is accepted as a bearer token and through Basic authentication', async () => {
    for (const headers of [
      { Authorization: 'Bearer geh:eim' },
      { Authorization: 'bearer geh:eim' },
      basic('default:geh:eim'),
      basic(':geh:eim'),
    ]) {
      expect(await statusOf('GET', '/admin/status', headers)).toBe(200)
    }
    for (const headers of [
      { Authorization: 'Bearer geh' },
      basic('ann:geh:eim'),
      basic('geh:eim'),
      basic('x'),
      { Authorization: 'geh:eim' },
    ]) {
      expect(await statusOf('GET', '/admin/status', headers)).toBe(401)
    }
  })

  // Atlas KV promise: rights
  it('each user can make only the HTTP requests allowed by their permission level (read, write or admin)', async () => {
    app = httpAppOf(node, (error) => expect(error).toBeUndefined(), await accessOfUsers('ann read a', 'bob write b'))
    const requests = [
      ['GET', '/kv/none', 404, 404, 404],
      ['GET', '/kv', 200, 200, 200],
      ['GET', '/readyz?verbose', 200, 200, 200],
      ['GET', '/admin/status', 200, 200, 200],
      ['GET', '/openapi.json', 200, 200, 200],
      ['GET', '/metrics', 200, 200, 200],
      ['PUT', '/kv/a', 403, 201, 200],
      ['DELETE', '/kv/a', 403, 200, 200],
      ['HEAD', '/admin/backup', 403, 403, 405],
      ['DELETE', '/admin/nodes/node-2', 403, 403, 200],
      ['POST', '/admin/snapshot', 403, 403, 200],
      ['GET', '/none', 403, 403, 404],
    ] as const
    for (const [method, path, ...expected] of requests) {
      const body = method === 'PUT' ? '{"value":"1"}' : undefined
      const seen: number[] = []
      for (const token of ['a', 'b', 'secret']) {
        seen.push(await statusOf(method, path, { Authorization: `Bearer ${token}` }, body))
      }
      expect([method, path, ...seen]).toEqual([method, path, ...expected])
    }
  })

  it('with a password, any Host header is accepted, but a foreign Origin still returns 403', async () => {
    const headers = { Host: 'atlas.example', Authorization: 'Bearer geh:eim' }
    expect(await statusOf('GET', '/admin/status', headers)).toBe(200)
    expect(await statusOf('GET', '/admin/status', { ...headers, Origin: 'http://evil.example' })).toBe(403)
  })
})
