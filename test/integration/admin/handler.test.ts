// @module-tag slow
import { once } from 'node:events'
import type { RequestListener } from 'node:http'
import { connect } from 'node:net'
import { text } from 'node:stream/consumers'
import express from 'express'
import Fastify, { type FastifyInstance } from 'fastify'
import { memoryStorage } from 'helios-raft'
import { adminHandler } from 'helios-raft/admin'
import { expect, it, onTestFinished } from 'vitest'
import { poll } from '../../support/poll.mjs'
import { tempDirectory } from '../../support/temp-directory.js'
import { answerOf, command, post, ServedNodes, serve, TOKEN } from './served-nodes.js'

const MAX_BODY_BYTES = 64 * 1024

type Admin = ReturnType<typeof adminHandler>

async function fastifyAt(mount: (app: FastifyInstance) => unknown): Promise<string> {
  const app = Fastify({ forceCloseConnections: true })
  mount(app)
  onTestFinished(() => app.close())
  return (await app.listen({ host: '127.0.0.1', port: 0 })).replace('http://', '')
}

const fastifyWith = (handler: (request: any, reply: any) => unknown) =>
  fastifyAt((app) => app.all('/ops/raft/*', handler))

/** As docs/reference/command-line.md mounts the handler, in applications that parse JSON. */
const DOCUMENTED_MOUNTS: [string, (admin: Admin) => Promise<string>][] = [
  ['node:http', (admin) => serve(admin)],
  [
    'Express before its JSON parser',
    (admin) => serve(express().use('/ops/raft', admin).use(express.json()) as RequestListener),
  ],
  ['Fastify as a hook', (admin) => fastifyAt((app) => app.all('/ops/raft/*', { onRequest: admin }, () => {}))],
]

const expressWith = (admin: Admin, ...parsers: any[]) =>
  serve(express().use('/ops/raft', ...parsers, admin) as RequestListener)

it.each<[string, (admin: Admin) => Promise<string>]>([
  ...DOCUMENTED_MOUNTS,
  ['Express after its JSON parser', (admin) => expressWith(admin, express.json())],
  ['Express after its raw parser', (admin) => expressWith(admin, express.raw({ type: '*/*' }))],
  ['Fastify after its parser', fastifyWith],
])('the commands work through %s, under a path', async (_, mount) => {
  const served = await ServedNodes.of('abc')
  const endpoints = [`${await mount(adminHandler(served.nodes['a']!, { token: TOKEN }))}/ops/raft/`]
  expect(await command(endpoints, 'status')).toMatchObject({ code: 0 })
  expect(await command(endpoints, 'members', 'demote', 'c')).toMatchObject({ code: 0 })
  expect(served.members).toBe('a:voter b:voter c:learner')
  expect(await command(endpoints, 'backup', `${tempDirectory('admin-')}/backup`)).toMatchObject({ code: 0 })
  expect((await command(endpoints, 'members', 'remove', 'x')).stderr).toContain("there is no member 'x'")
})

it('a body that a parser has consumed and not passed on fails the call, instead of counting as empty', async () => {
  const served = await ServedNodes.of('abc')
  const admin = adminHandler(served.nodes['a']!, { token: TOKEN })
  const endpoint = await fastifyWith((request, reply) => admin(request.raw, reply.hijack().raw))
  expect(await answerOf(post(endpoint, 'ops/raft/transfer-leader', { to: 'c' }))).toMatchObject({
    http: 500,
    error: { message: expect.stringContaining('body parser'), outcome: 'rejected' },
  })
  expect(served.nodes['a']!.isLeader).toBe(true)
})

it("a node's errors keep their code, outcome and advice, under a fitting HTTP status", async () => {
  const served = await ServedNodes.of('abc')
  const { a, b } = served.endpoints as Record<'a' | 'b', string>
  expect(await answerOf(post(b, 'transfer-leader'))).toMatchObject({
    http: 409,
    error: { code: 'RAFT_NOT_LEADER', outcome: 'rejected', retryable: true, leader: { id: 'a' } },
  })
  expect(await answerOf(post(a, 'members/add', { id: 'd' }))).toMatchObject({
    http: 400,
    error: { code: 'RAFT_INVALID_OPTION', message: expect.stringContaining("the address of 'd'") },
  })
  await served.nodes['b']!.stop()
  expect(await answerOf(post(b, 'snapshot'))).toMatchObject({ http: 503, error: { code: 'RAFT_STOPPED' } })
  await served.nodes['c']!.stop()
  const { http, error } = await answerOf(post(a, 'members/update', { id: 'b', address: 'x', timeoutMs: 50 }))
  expect([http, error.outcome]).toEqual([error.code === 'RAFT_TIMEOUT' ? 504 : 503, 'unknown'])
  expect(error.message).toContain('the deadline passed')
})

it('a wrong route, method or body is refused with its cause, and no response enables CORS', async () => {
  const served = await ServedNodes.of('ab')
  const endpoint = served.endpoints['a']!
  const refused: [Promise<Response>, number, string][] = [
    [post(endpoint, 'members/constructor'), 404, 'no such route'],
    [post(endpoint, 'status'), 405, 'use GET'],
    [post(endpoint, 'members/remove', {}, { method: 'GET', body: null }), 405, 'use POST'],
    [post(endpoint, 'members/remove', {}, { method: 'OPTIONS', body: null }), 405, 'use POST'],
    [post(endpoint, 'members/remove', {}, { body: `{${TOKEN}` }), 400, 'not valid JSON'],
    [post(endpoint, 'members/remove', ['b']), 400, 'an object with id'],
    [post(endpoint, 'members/remove', { id: 'b', forse: true }), 400, "unknown field 'forse'"],
    [post(endpoint, 'members/remove', { id: 'b', force: 'false' }), 400, 'use a boolean'],
    [post(endpoint, 'members/remove', { id: 'b', timeoutMs: 0 }), 400, 'timeoutMs from 1'],
    [post(endpoint, 'members/remove', { id: 'b', timeoutMs: 1e12 }), 400, 'timeoutMs from 1'],
    [post(endpoint, 'members/remove'), 400, 'id is missing'],
  ]
  for (const [responding, status, problem] of refused) {
    const response = await responding
    const body = await response.text()
    expect([response.status, body]).toEqual([status, expect.stringContaining(problem)])
    expect(body).not.toContain(TOKEN)
    expect([...response.headers.keys()].join()).not.toContain('access-control')
  }
  expect(served.members).toBe('a:voter b:voter')
})

it('a body past the limit gets 413, whether its length is declared or not', async () => {
  const endpoint = (await ServedNodes.of('a')).endpoints['a']!
  for (const [sizeBytes, status] of [
    [MAX_BODY_BYTES, 200],
    [MAX_BODY_BYTES + 1, 413],
    [100 * MAX_BODY_BYTES, 413],
  ] as const) {
    const body = '{}'.padEnd(sizeBytes)
    const chunked = { body: new Blob([body]).stream(), duplex: 'half' } as RequestInit
    for (const init of [{ body }, chunked]) expect((await post(endpoint, 'snapshot', {}, init)).status).toBe(status)
  }
})

it.each(DOCUMENTED_MOUNTS)('under %s, the handler checks the token and limits the body itself', async (_, mount) => {
  const served = await ServedNodes.of('a')
  const endpoint = await mount(adminHandler(served.nodes['a']!, { token: TOKEN }))
  const stall = async (token: string) => {
    const socket = connect(Number(endpoint.split(':')[1]), '127.0.0.1')
    onTestFinished(() => void socket.destroy())
    await once(socket, 'connect')
    const headers = `Host: a\r\nAuthorization: Bearer ${token}\r\nContent-Type: application/json\r\nContent-Length: 9`
    socket.write(`POST /ops/raft/snapshot HTTP/1.1\r\n${headers}\r\n\r\n{`)
    return socket
  }
  const answer = text(await stall(TOKEN))
  expect(String(await once(await stall('wrong'), 'data'))).toMatch(/^HTTP\/1.1 401/)
  expect((await post(endpoint, 'ops/raft/snapshot', {}, { body: '{}'.padEnd(MAX_BODY_BYTES + 1) })).status).toBe(413)
  // The content type that `curl -d` sends.
  const headers = { Authorization: `Bearer ${TOKEN}`, 'Content-Type': 'application/x-www-form-urlencoded' }
  expect((await post(endpoint, 'ops/raft/snapshot', { compact: true }, { headers })).status).toBe(200)
  expect(await answer).toMatch(/^HTTP\/1.1 408 [^]*Connection: close[^]*didn't arrive within 5000 ms/)
})

it("each change is logged with the caller's address, and so is its failure", async () => {
  const served = await ServedNodes.of('abc')
  await served.run('status')
  await served.run('members', 'remove', 'c')
  await served.run('members', 'promote', 'x')
  const call = { node: 'a', caller: '127.0.0.1' }
  expect(served.warnings.filter(({ message }) => String(message).startsWith('Admin'))).toEqual([
    { ...call, message: 'Admin call', route: 'members/remove', body: '{"id":"c"}' },
    { ...call, message: 'Admin call', route: 'members/promote', body: '{"id":"x"}' },
    { ...call, message: 'Admin call failed', route: 'members/promote', reason: expect.stringContaining('no member') },
  ])
})

it('a change ends when its caller leaves, so that the next one can begin', async () => {
  // No election timeout passes, so only the caller's leaving ends the wait for 'd', which isn't running.
  const served = await ServedNodes.of('a', () => ({ electionTimeoutMs: 60_000 }))
  const endpoint = served.endpoints['a']!
  const abort = new AbortController()
  const adding = post(endpoint, 'members/add', { id: 'd', address: 'd' }, { signal: abort.signal })
  await poll(() => served.members === 'a:voter d:learner')
  abort.abort()
  await expect(adding).rejects.toThrow()
  await poll(() => served.warnings.some(({ reason }) => reason === 'the caller has left'))
  expect(await answerOf(post(endpoint, 'members/update', { id: 'a', metadata: { k: 'v' } }))).toMatchObject({
    http: 200,
  })
})

it('a compaction that hangs in the log store ends at the deadline', async () => {
  const storage = memoryStorage()
  let resume = () => {}
  const resumed = new Promise<void>((resolve) => (resume = resolve))
  storage.logStore.compact = () => resumed
  const { endpoints } = await ServedNodes.of('a', () => storage)
  const answer = await answerOf(post(endpoints['a']!, 'snapshot', { compact: true, timeoutMs: 100 }))
  resume()
  expect(answer).toMatchObject({ http: 504, error: { code: 'RAFT_TIMEOUT' } })
})
