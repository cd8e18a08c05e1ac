// Requests between nodes in a cluster with passwords are signed, single-use, bound to one node and tamper-proof. The
// password is never sent to the server.
import { createServer as createHttpServer, type RequestListener, type Server as PlainServer } from 'node:http'
import { type AddressInfo, createServer, type Server } from 'node:net'
import { Registry } from 'prom-client'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import type { Access } from '../../src/access/access.js'
import { Challenges } from '../../src/net/challenges.js'
import { NodeClient, createProof } from '../../src/net/node-client.js'
import { formatProof } from '../../src/net/signature.js'
import { HttpServer } from '../../src/http/http-server.js'
import { RespServer } from '../../src/resp/resp-server.js'
import { requestJoin } from '../../src/server/join-request.js'
import { accessOf } from './access.js'
import { SingleNode } from './single-node.js'

const PASSWORD = 'correct horse battery staple'
const ends: (() => unknown)[] = []
let node: SingleNode
let access: Access

beforeEach(async () => {
  node = new SingleNode()
  access = await accessOf({ password: PASSWORD })
})

afterEach(async () => {
  for (const end of ends.splice(0).reverse()) await end()
})

const shared = () => ({
  node: node as never,
  writer: node.writer,
  machine: node.machine,
  admin: node.admin,
  access,
  version: '0.2.0',
  readConsistency: 'linearizable' as const,
  report: () => {},
})

async function httpNode(): Promise<number> {
  const server = new HttpServer({
    ...shared(),
    address: { host: '127.0.0.1', port: 0 },
    commandBytes: 1024,
    metrics: new Registry(),
  })
  await server.listen()
  ends.push(() => server.close())
  return server.port
}

async function listen(server: Server | PlainServer): Promise<number> {
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  ends.push(() => new Promise((resolve) => server.close(resolve)))
  return (server.address() as AddressInfo).port
}

const mock = (answer: RequestListener) => listen(createHttpServer(answer))
const clientOf = (own: Access) => new NodeClient({ trust: () => null, key: () => own.ownKey() })
const at = (port: number, id: string | null = null) => ({ address: { host: '127.0.0.1', port }, id })
const SNAPSHOT = { method: 'POST', path: '/admin/snapshot', signal: AbortSignal.timeout(20_000) }
const joinerOf = (own: Access) => ({
  id: 'node-4',
  address: 'h:4',
  addresses: { resp: '', http: '' },
  key: () => own.ownKey(),
})

describe('a signed request', () => {
  it("a signed request between nodes runs with the signing user's permissions, and gets a signed response", {
    tags: 'slow',
  }, async () => {
    const port = await httpNode()
    expect(await clientOf(access).ask(at(port), SNAPSHOT)).toEqual({ status: 200, text: '{"index":7,"term":3}' })
    const add = { ...SNAPSHOT, path: '/admin/nodes', body: { id: 'node-4', address: 'h:4' } }
    expect((await clientOf(access).ask(at(port, 'node-1'), add)).status).toBe(201)
    expect(node.adminCalls.map(([wish]) => wish)).toEqual(['snapshot', 'add'])
  })

  // Atlas KV promise: signed requests
  it('a signed request is rejected by a node that has a different password or is not the intended recipient', {
    tags: 'slow',
  }, async () => {
    const port = await httpNode()
    const other = await accessOf({ password: 'another password' })
    const wrong = await clientOf(other).ask(at(port), SNAPSHOT)
    expect(wrong).toMatchObject({ status: 401, text: expect.stringContaining('the password is wrong') })
    const astray = await clientOf(access).ask(at(port, 'node-9'), SNAPSHOT)
    expect(astray).toMatchObject({ status: 401, text: expect.stringContaining('for node-9, which is another node') })
    expect(node.adminCalls).toEqual([])
  })

  // Atlas KV promise: signed requests
  it('a signed HTTP request between nodes is rejected with 401 if its path or body is altered, or if it is replayed', {
    tags: 'slow',
  }, async () => {
    const origin = `http://127.0.0.1:${await httpNode()}`
    const key = await access.ownKey()
    const challenge = (await fetch(`${origin}/version`)).headers.get('Atlas-Challenge')
    if (key === null || challenge === null) throw new Error('no key or challenge')
    const body = '{"to":"node-2"}'
    const parts = { method: 'POST', path: '/admin/transfer', body: Buffer.from(body) }
    const headers = { Authorization: `Signed ${formatProof(createProof(key, null, challenge, parts))}` }
    const post = async (path: string, sent: string) =>
      (await fetch(`${origin}${path}`, { method: 'POST', body: sent, headers })).status
    expect(await post('/admin/transfer', '{"to":"node-3"}')).toBe(401)
    expect(await post('/admin/transfer?x=1', body)).toBe(401)
    expect(await post('/admin/snapshot', body)).toBe(401)
    expect(node.adminCalls).toEqual([])
    expect(await post('/admin/transfer', body)).toBe(200)
    expect(await post('/admin/transfer', body)).toBe(401)
    expect(node.adminCalls).toEqual([['transfer', 'node-2']])
  })

  // Atlas KV promise: signed requests
  it('a signed request does not reveal the password, and an unsigned response is rejected', {
    tags: 'slow',
  }, async () => {
    const seen: string[] = []
    const port = await mock((request, response) => {
      seen.push(JSON.stringify([request.url, request.rawHeaders]))
      response.setHeader('Atlas-Challenge', 'any').end('{}')
    })
    await expect(clientOf(access).ask(at(port), SNAPSHOT)).rejects.toThrow(/does not know the password/)
    expect(seen).toHaveLength(2)
    expect(seen.join()).not.toContain(PASSWORD)
    expect(seen.join()).not.toContain(Buffer.from(PASSWORD).toString('base64'))
  })

  it('an admin request is sent unsigned if the receiving node offers no authentication challenge, because it has no passwords', async () => {
    const seen: (string | undefined)[] = []
    const port = await mock((request, response) => {
      seen.push(request.headers.authorization)
      response.end('{"index":1}')
    })
    expect((await clientOf(access).ask(at(port), SNAPSHOT)).status).toBe(200)
    expect(seen).toEqual([undefined, undefined])
  })
})

describe('joining a cluster with a password', () => {
  it.each(['http', 'resp'])(
    'a request to join a password-protected cluster over %s succeeds with the password, and fails with a clear error if it is wrong or missing',
    { tags: 'slow' },
    async (protocol) => {
      const resp = new RespServer({ ...shared(), followerWrites: 'forward', logTime: () => 0, now: () => 0 })
      await resp.listen({ host: '127.0.0.1', port: 0 })
      resp.serve()
      ends.push(() => resp.close())
      const member = { host: '127.0.0.1', port: protocol === 'resp' ? resp.port : await httpNode() }
      const { signal } = SNAPSHOT
      expect(await requestJoin(member, joinerOf(access), signal)).toBe(protocol === 'resp' ? 'member' : 'added')
      expect(node.adminCalls).toEqual([['add', expect.objectContaining({ id: 'node-4', address: 'h:4' })]])
      const wrong = requestJoin(member, joinerOf(await accessOf({ password: 'another password' })), signal)
      await expect(wrong).rejects.toThrow(/the password is wrong/)
      await expect(requestJoin(member, joinerOf(await accessOf({})), signal)).rejects.toThrow(/--requirepass-file FILE/)
    },
  )

  it.each([
    ['http', 'HTTP/1.1 400 Bad Request\r\nConnection: close\r\n\r\nthis port takes TLS only: use https://\n'],
    ['resp', '-ERR this port takes TLS only: redis-cli --tls --cacert FILE\r\n'],
  ])(
    "joining over %s without TLS fails with an error saying that the member's port requires TLS",
    async (_protocol, refusal) => {
      const door = createServer((socket) => {
        socket.on('error', () => {})
        socket.once('data', () => socket.end(refusal))
      })
      const member = { host: '127.0.0.1', port: await listen(door) }
      for (const own of [access, await accessOf({})]) {
        await expect(requestJoin(member, joinerOf(own), SNAPSHOT.signal)).rejects.toThrow(/TLS only: .* --tls-cert/)
      }
    },
  )

  it('a join request over RESP is sent unsigned if the member has no passwords, and so issues no challenge', async () => {
    const seen: string[] = []
    const member = createServer((socket) => {
      socket.on('error', () => {})
      socket.on('data', (data) => {
        seen.push(
          data
            .toString()
            .replace(/[*$]\d+\r\n/g, '')
            .replaceAll('\r\n', ' '),
        )
        socket.write(seen.at(-1)?.startsWith('RAFT ADD') ? '+OK\r\n' : '$0\r\n\r\n')
        if (!seen.at(-1)?.startsWith('RAFT')) socket.end()
      })
    })
    await requestJoin({ host: '127.0.0.1', port: await listen(member) }, joinerOf(access), SNAPSHOT.signal)
    expect(seen.slice(1)).toEqual(['RAFT CHALLENGE ', 'RAFT ADD node-4 h:4 '])
  })
})

describe('Challenges', () => {
  it('an authentication challenge is valid for one minute, for one use, and only in the process that issued it', () => {
    let now = 1_000
    const challenges = new Challenges(() => now)
    const first = challenges.issue()
    const second = challenges.issue()
    expect([first, second, 'x', `${first}0`].map((each) => challenges.isValid(each))).toEqual([
      true,
      true,
      false,
      false,
    ])
    expect(new Challenges(() => now).isValid(first)).toBe(false)
    challenges.use(first)
    expect(challenges.isValid(first)).toBe(false)
    now += 59_999
    expect(challenges.isValid(second)).toBe(true)
    now += 1
    expect(challenges.isValid(second)).toBe(false)
  })

  it('at most 16,384 used authentication challenges are remembered, and new ones are accepted again once those expire', () => {
    let now = 0
    const challenges = new Challenges(() => now)
    let taken = 0
    while (challenges.use(`${taken}`)) taken += 1
    expect(taken).toBe(16_384)
    now = 60_000
    expect(challenges.use('another')).toBe(true)
  })
})
