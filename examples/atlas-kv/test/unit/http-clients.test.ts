// HTTP as clients and proxies send it: slashes in keys, lists in Accept, half-closed and idle connections.
import { createConnection } from 'node:net'
import { text } from 'node:stream/consumers'
import { expect, it, onTestFinished } from 'vitest'
import { asksForHtml } from '../../src/http/accept.js'
import { HttpServer } from '../../src/http/http-server.js'
import { accessOfUsers, OPEN } from './access.js'
import { httpAppOf, httpOptionsOf, SingleNode } from './single-node.js'

const PUT = { method: 'PUT', body: '{"value":"one"}' }
const RAW = 'application/octet-stream'
const JSON_TYPE = 'application/json'

async function listen(node = new SingleNode(), access = OPEN): Promise<number> {
  const address = { host: '127.0.0.1', port: 0 }
  const server = new HttpServer({ ...httpOptionsOf(node, access), followerWrites: 'forward', address })
  await server.listen()
  onTestFinished(() => {
    server.destroy()
    return server.close()
  })
  return server.port
}

/** Sends a request and half-closes. Resolves with the response when the server closes, too. */
function exchange(port: number, line: string, { headers = '', body = '' } = {}): Promise<string> {
  const request = `${line} HTTP/1.1\r\nHost: localhost\r\n${headers}Content-Length: ${body.length}\r\n\r\n${body}`
  return text(createConnection({ host: '127.0.0.1', port }).end(request))
}

it.each(['app/db/host', '/root', 'folder/', 'a//b', 'a/b\nc', 'a/%2F', 'admin/status'])(
  'the key %j is the same over HTTP with slashes and with their percent-encoding',
  async (key) => {
    const app = httpAppOf(new SingleNode())
    const plain = `/kv/${encodeURI(key)}`
    const encoded = `/kv/${encodeURIComponent(key)}`
    expect((await app.request(plain, PUT)).status).toBe(201)
    for (const path of [plain, encoded]) {
      expect(await (await app.request(path)).json()).toMatchObject({ key, value: 'one' })
    }
    expect((await app.request(plain, { method: 'POST' })).status).toBe(405)
    expect(await (await app.request(plain, { method: 'DELETE' })).json()).toEqual({ deleted: true })
  },
)

it('a key with slashes needs the same rights as any other', async () => {
  const port = await listen(new SingleNode(), await accessOfUsers('ann read reads', 'bob write writes'))
  const as = (login: string) => ({ headers: `Authorization: Basic ${btoa(login)}\r\n` })
  for (const path of ['/kv/a/healthz', '/kv/a/b%0Ac']) {
    expect(await exchange(port, `GET ${path}`)).toContain('HTTP/1.1 401')
    expect(await exchange(port, `PUT ${path}`, { ...PUT, ...as('ann:reads') })).toContain('HTTP/1.1 403')
    expect(await exchange(port, `PUT ${path}`, { ...PUT, ...as('bob:writes') })).toContain('HTTP/1.1 201')
    expect(await exchange(port, `DELETE ${path}`, as('ann:reads'))).toContain('HTTP/1.1 403')
    expect(await exchange(port, `GET ${path}`, as('ann:reads'))).toContain('HTTP/1.1 200')
  }
})

it('a dot segment in a key with slashes is refused, instead of naming another key', async () => {
  const port = await listen()
  for (const key of ['a/./b', 'a/x/../b', 'a/%2E/b', 'a/.?ttl=1s']) {
    expect(await exchange(port, `PUT /kv/${key}`, PUT)).toMatch(/HTTP\/1.1 400.*%2F/s)
  }
  for (const key of ['a%2F.%2Fb', 'a/.b', 'a/b..', './a']) {
    expect(await exchange(port, `GET /kv/${key}`)).toContain('there is no such key')
  }
})

it('a backslash in a key is refused unless it is encoded, instead of being read as a slash', async () => {
  const port = await listen()
  expect(await exchange(port, 'PUT /kv/a\\b', PUT)).toContain('HTTP/1.1 400')
  expect(await exchange(port, 'PUT /kv/a%5Cb', PUT)).toContain(JSON.stringify('a\\b'))
})

it.each([
  [`${RAW}, */*;q=0.1`, RAW],
  [`*/*, ${RAW}`, RAW],
  ['Application/Octet-Stream ; Q=0.5', RAW],
  [`${JSON_TYPE};q=0, application/*`, RAW],
  [`${RAW};q=0.5, */*`, JSON_TYPE],
  [`${RAW};q=0`, JSON_TYPE],
  [`${RAW}, ${JSON_TYPE}`, JSON_TYPE],
  ['*/*', JSON_TYPE],
  ['text/plain', JSON_TYPE],
])('GET of a key with Accept: %s returns %s', async (accept, type) => {
  const app = httpAppOf(new SingleNode())
  await app.request('/kv/a', PUT)
  expect((await app.request('/kv/a', { headers: { accept } })).headers.get('Content-Type')).toBe(type)
})

it('only a client that names HTML as acceptable asks for the status page', () => {
  expect(['text/html,*/*;q=0.8', 'text/html;q=0', '*/*'].map(asksForHtml)).toEqual([true, false, false])
})

it('a PUT is answered although its client half-closed before the write was committed', async () => {
  const node = new SingleNode()
  let commit = (): void => {}
  node.gate = new Promise((resolve) => (commit = resolve))
  const port = await listen(node)
  const response = exchange(port, 'PUT /kv/a', PUT)
  // By the end of a later exchange, the server has seen the half-close.
  await exchange(port, 'GET /healthz')
  commit()
  expect(await response).toContain('HTTP/1.1 201')
})

it('a watch ends when its client half-closes', async () => {
  expect(await exchange(await listen(), 'GET /watch')).toContain('retry: ')
})

it("an idle HTTP connection is kept for longer than a load balancer's 60 s", async () => {
  expect(await exchange(await listen(), 'GET /healthz')).toContain('Keep-Alive: timeout=75')
})
