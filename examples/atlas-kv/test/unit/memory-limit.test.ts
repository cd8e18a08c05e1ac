// At its memory limit, Atlas KV rejects commands that add data and keeps serving the rest.
import { once } from 'node:events'
import { createConnection } from 'node:net'
import type { Member } from 'helios-raft'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { DataCapacity, limitsOfProcess, limitsText, NO_LIMITS } from '../../src/node/data-capacity.js'
import { Writer } from '../../src/node/writer.js'
import type { RespServer } from '../../src/resp/resp-server.js'
import { Client, respServerOf } from './resp-socket.js'
import { httpAppOf, SingleNode } from './single-node.js'

const OOM = "-OOM command not allowed when used memory > 'maxmemory'.\r\n"
const MIB = 2 ** 20

describe('DataCapacity', () => {
  const member = (id: string, maxmemory?: string): Member => {
    return { id, address: 'h:1', suffrage: 'voter', metadata: maxmemory === undefined ? {} : { maxmemory } }
  }
  const used = { bytes: 500, heapBytes: 100 }
  const own = { allBytes: 1000, heapBytes: 1000 }

  it('the memory limit is the lowest limit of any cluster member, even a member that is down', () => {
    const room = new DataCapacity(own, () => used)
    expect([room.isFull, room.maxBytes]).toEqual([false, 1000])
    const small = limitsText({ allBytes: 400, heapBytes: Number.POSITIVE_INFINITY })
    room.observe({ members: [member('a'), member('b', small)], votersOutgoing: [] })
    expect([room.isFull, room.maxBytes]).toEqual([true, 400])
    room.observe({ members: [member('a'), member('old'), member('odd', 'x')], votersOutgoing: [] })
    expect([room.isFull, room.maxBytes]).toEqual([false, 1000])
  })

  it('the key-value store is full once its data reaches the JavaScript heap limit, even if the total memory limit is not reached', () => {
    const room = new DataCapacity({ allBytes: 1000, heapBytes: 100 }, () => used)
    expect([room.isFull, room.maxBytes]).toEqual([true, 500])
  })

  it("writes that are still in flight count towards the key-value store's memory limit", async () => {
    const room = new DataCapacity(own, () => used)
    await room.during(500, async () => expect(room.isFull).toBe(true))
    await expect(room.during(500, () => Promise.reject(new Error('lost')))).rejects.toThrow('lost')
    expect(room.isFull).toBe(false)
  })

  it('--maxmemory 0 disables the memory limit, and without the flag the limit is derived from the JavaScript heap size', () => {
    expect(limitsOfProcess(0)).toBe(NO_LIMITS)
    expect(new DataCapacity(NO_LIMITS, () => used).maxBytes).toBe(0)
    expect(limitsOfProcess(MIB).allBytes).toBe(MIB)
    const { allBytes, heapBytes } = limitsOfProcess(null)
    expect(heapBytes).toBeGreaterThan(MIB)
    expect(allBytes).toBeGreaterThan(MIB)
  })
})

describe('a server whose memory is full', () => {
  let node: SingleNode
  let server: RespServer
  let client: Client

  beforeEach(async () => {
    node = new SingleNode()
    const room = new DataCapacity({ ...NO_LIMITS, allBytes: 2000 }, () => node.machine.state)
    const writer = new Writer({ node: node as never, now: () => 0, room })
    Object.assign(node, { writer })
    server = respServerOf(node, {})
    await server.listen({ host: '127.0.0.1', port: 0 })
    server.serve()
    const socket = createConnection({ host: '127.0.0.1', port: server.port })
    await once(socket, 'connect')
    client = new Client(socket)
    for (let i = 0; i < 10; i++) await client.exchange(`SET k${i} ${'v'.repeat(200)}\n`, '\r\n')
  })

  afterEach(async () => {
    client.socket.destroy()
    await server.close()
  })

  it('at the memory limit, commands that add data are rejected before reaching the Raft log, while reads and deletes still work', async () => {
    const before = node.calls.length
    for (const line of ['SET a b', 'APPEND k0 x', 'INCR n', 'MSET a b', 'COPY k0 a', '*2\r\n$4\r\nINCR\r\n$1\r\nn\r']) {
      expect(await client.exchange(`${line}\n`, '\r\n')).toBe(OOM)
    }
    expect(node.calls).toHaveLength(before)
    expect(await client.exchange('EXPIRE k0 100\n', '\r\n')).toBe(':1\r\n')
    expect(await client.exchange('STRLEN k0\n', '\r\n')).toBe(':200\r\n')
    const memory = await client.exchange('INFO memory\n', 'noeviction\r\n\r\n')
    expect(memory).toContain('maxmemory:2000\r\n')
    expect(Number(/used_memory:(\d+)/.exec(memory)?.[1])).toBeGreaterThanOrEqual(2000)
    expect(await client.exchange('DEL k0 k1 k2 k3 k4\n', '\r\n')).toMatch(/^:/)
    expect(await client.exchange('SET a b\n', '\r\n')).toBe('+OK\r\n')
  })

  it('when memory is full, a SET that follows FLUSHALL in the same pipeline succeeds', async () => {
    expect(await client.exchange('FLUSHALL\nSET a b\nSET b c\n', 'OK\r\n+OK\r\n+OK\r\n')).not.toContain('OOM')
  })

  it("at the server's memory limit, a MULTI/EXEC transaction that adds data is aborted", async () => {
    const answers = await client.exchange('MULTI\nDEL k0\nSET a b\nEXEC\nEXISTS k0\n', ':1\r\n')
    expect(answers).toContain('-EXECABORT')
  })

  it('at the memory limit, an HTTP PUT returns 507', async () => {
    const put = () => httpAppOf(node).request('/kv/a', { method: 'PUT', body: '{"value":"b"}' })
    const refused = await put()
    expect(refused.status).toBe(507)
    expect(await refused.json()).toMatchObject({ error: { code: 'OUT_OF_MEMORY', outcome: 'rejected' } })
    expect((await httpAppOf(node).request('/kv/k1', { method: 'DELETE' })).status).toBe(200)
    await client.exchange('FLUSHALL\n', '\r\n')
    expect((await put()).status).toBe(201)
  })
})
