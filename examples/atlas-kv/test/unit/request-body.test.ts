// Request bodies over a real socket: with a Content-Length, chunked, or with neither, as from `curl -X POST`.
import { request } from 'node:http'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { HttpServer } from '../../src/http/http-server.js'
import { KvStateMachine } from '../../src/state-machine/kv-state-machine.js'
import { OPEN } from './access.js'

const COMMAND_BYTES = 1024
let server: HttpServer
beforeEach(async () => {
  const admin = {
    snapshot: async () => ({ lastIncludedIndex: 7, lastIncludedTerm: 2 }),
    transfer: async (to?: string) => to ?? 'best',
  }
  const writer = { room: { isFull: false }, write: async () => [{ index: 9, term: 2, result: null }] }
  const node = { leader: null, status: () => ({ configuration: { members: [] } }) }
  const address = { host: '127.0.0.1', port: 0 }
  const report = (error: unknown) => {
    throw error
  }
  const machine = new KvStateMachine()
  const rest = { machine, version: '1', readConsistency: 'linearizable', commandBytes: COMMAND_BYTES, report }
  server = new HttpServer({ node, writer, admin, access: OPEN, address, ...rest } as never)
  await server.listen()
})
afterEach(async () => {
  const closed = server.close()
  server.destroy()
  await closed
})

/** Node's client uses chunked encoding if no length is given. For a POST without a body, the headers decide. */
function send(
  method: string,
  path: string,
  headers: Record<string, string>,
  chunks: readonly string[],
): Promise<[number, string]> {
  return new Promise((resolve, reject) => {
    const sent = request({ host: '127.0.0.1', port: server.port, method, path, headers }, (response) => {
      let body = ''
      response.setEncoding('utf8')
      response.on('data', (chunk: string) => (body += chunk))
      response.on('end', () => resolve([response.statusCode ?? 0, body]))
    })
    sent.on('error', reject)
    // Otherwise Node would send Content-Length: 0.
    if (chunks.length === 0) sent.removeHeader('content-length')
    for (const chunk of chunks) sent.write(chunk)
    sent.end()
  })
}

describe('HTTP request bodies', () => {
  const chunked = { 'Transfer-Encoding': 'chunked' }

  it('an HTTP POST to an admin route is accepted without a body or a Content-Length header', async () => {
    expect(await send('POST', '/admin/snapshot', {}, [])).toEqual([200, '{"index":7,"term":2}'])
    expect(await send('POST', '/admin/transfer', {}, [])).toEqual([200, '{"leader":"best"}'])
    expect(await send('POST', '/admin/transfer', { 'Content-Length': '0' }, [])).toEqual([200, '{"leader":"best"}'])
  })

  it("a chunked body is accepted up to its route's size limit", async () => {
    expect(await send('POST', '/admin/transfer', chunked, ['{"to":', '"n2"}'])).toEqual([200, '{"leader":"n2"}'])
    const [status] = await send('PUT', '/kv/a', chunked, ['{"value":', '"1"}'])
    expect(status).toBe(201)
    expect((await send('POST', '/admin/transfer', chunked, ['x'.repeat(4096)]))[0]).toBe(400)
    expect((await send('POST', '/admin/transfer', chunked, ['x'.repeat(4096), 'x']))[0]).toBe(413)
  })

  // Atlas KV promise: long body
  it('a request whose Content-Length exceeds the limit gets 413 before its body is read', async () => {
    const length = { 'Content-Length': '4097' }
    expect((await send('POST', '/admin/snapshot', length, ['x'.repeat(4097)]))[0]).toBe(413)
  })
})
