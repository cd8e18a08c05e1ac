// The RESP server on a real socket: pipelining, ordering, rejections, backpressure and closing connections.
import { once } from 'node:events'
import { createConnection } from 'node:net'
import { RaftError } from 'helios-raft'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { TurnBudget } from '../../src/node/turn-budget.js'
import { BATCH_COMMANDS, REPLY_BYTES } from '../../src/resp/limits.js'
import { Reader } from '../../src/resp/reader.js'
import type { RespServer, RespServerOptions } from '../../src/resp/resp-server.js'
import { set } from './commands.js'
import { STATUS } from './resp-commands.js'
import { Client, respServerOf } from './resp-socket.js'
import { SingleNode } from './single-node.js'

describe('RespServer', () => {
  let node: SingleNode
  let server: RespServer
  let reported: unknown[]
  const clients: Client[] = []

  async function listen(changes: Partial<RespServerOptions> = {}): Promise<void> {
    server = respServerOf(node, { report: (error) => reported.push(error), ...changes })
    await server.listen({ host: '127.0.0.1', port: 0 })
  }

  async function connect(): Promise<Client> {
    const socket = createConnection({ host: '127.0.0.1', port: server.port, allowHalfOpen: true })
    await once(socket, 'connect')
    const client = new Client(socket)
    clients.push(client)
    return client
  }

  beforeEach(() => {
    node = new SingleNode()
    reported = []
  })

  afterEach(async () => {
    for (const client of clients.splice(0)) client.socket.destroy()
    await server.close()
    expect(reported).toEqual([])
  })

  it('in a Redis pipeline, consecutive writes share one Raft log append, consecutive reads share one Raft read, and replies stay in order', async () => {
    await listen()
    server.serve()
    const client = await connect()
    const request = 'SET a 1\nPING\nINCR a\nGET a\nECHO x\nMGET a b\nSET a 9\nGET a\nPING\n'
    expect(await client.exchange(request, '$1\r\n9\r\n+PONG\r\n')).toBe(
      '+OK\r\n+PONG\r\n:2\r\n$1\r\n2\r\n$1\r\nx\r\n*2\r\n$1\r\n2\r\n$-1\r\n+OK\r\n$1\r\n9\r\n+PONG\r\n',
    )
    expect(node.calls).toEqual([['set', 'increment'], 'read', ['set'], 'read'])
    expect(node.readOptions[0]).toEqual({ consistency: 'linearizable' })
  })

  it('a pipelined read does not start before the preceding write completes', async () => {
    await listen()
    server.serve()
    const client = await connect()
    let open = (): void => {}
    node.gate = new Promise((resolve) => {
      open = resolve
    })
    client.socket.write('SET a 1\nGET a\n')
    const other = await connect()
    expect(await other.exchange('PING\n', '\r\n')).toBe('+PONG\r\n')
    expect(node.calls).toEqual([['set']])
    open()
    expect(await client.until((text) => text.endsWith('$1\r\n1\r\n'))).toBe('+OK\r\n$1\r\n1\r\n')
  })

  it('a pipelined command that requires a newer state machine version waits for the cluster to upgrade, and later commands wait behind it', async () => {
    await listen()
    server.serve()
    const client = await connect()
    expect(await client.exchange('PING\nAPPEND a x\nGET a\n', '\r\n')).toBe('+PONG\r\n')
    await node.propose({ type: 'tick' })
    expect(await client.until((text) => /x\r\n$|-/.test(text))).toBe('+PONG\r\n:1\r\n$1\r\nx\r\n')
  })

  it('Redis commands that arrive while an earlier command on the same connection is running are processed after that command finishes', async () => {
    await listen()
    server.serve()
    const client = await connect()
    let open = (): void => {}
    node.gate = new Promise((resolve) => {
      open = resolve
    })
    client.socket.write('SET a 1\n')
    client.socket.write('SET b 2\nGET b\nGET')
    const other = await connect()
    await other.exchange('PING\n', '\r\n')
    open()
    await client.until((text) => text.endsWith('$1\r\n2\r\n'))
    expect(await client.exchange(' a\n', '\r\n1\r\n')).toBe('$1\r\n1\r\n')
  })

  it('while the server is still starting, Redis commands that access data return a LOADING error, but PING and INFO work', async () => {
    await listen()
    const client = await connect()
    expect(await client.exchange('GET a\nPING\n', 'PONG\r\n')).toMatch(/^-LOADING .*\r\n\+PONG\r\n$/)
    expect(await client.exchange('INFO persistence\n', 'every\r\n\r\n')).toContain('loading:1\r\n')
    server.serve()
    expect(await client.exchange('GET a\n', '\r\n')).toBe('$-1\r\n')
  })

  it.each([
    [new RaftError('RAFT_NO_LEADER', 'x'), '-CLUSTERDOWN No raft leader\r\n'],
    [new RaftError('RAFT_OVERLOADED', 'x'), '-BUSY proposal queue is full\r\n'],
    [new RaftError('RAFT_TIMEOUT', 'x', { outcome: 'unknown' }), /^-TIMEOUT .*outcome unknown\r\n$/],
    [new RaftError('RAFT_TIMEOUT', 'x'), /^-CLUSTERDOWN .*not applied\r\n$/],
    [
      new RaftError('RAFT_LEADERSHIP_LOST', 'x', { outcome: 'unknown' }),
      '-UNKNOWN leadership lost before commit; outcome unknown\r\n',
    ],
    [new RaftError('RAFT_STOPPED', 'x', { outcome: 'unknown' }), /^-UNKNOWN .*outcome unknown\r\n$/],
    [new RaftError('RAFT_STORAGE', 'x'), /^-CLUSTERDOWN RAFT_STORAGE; not applied/],
  ])(
    'when a write fails with %s, the Redis error reply shows whether the write may have been applied (H36)',
    async (error, line) => {
      await listen()
      server.serve()
      const client = await connect()
      node.error = error
      const reply = await client.exchange('SET a 1\n', '\r\n')
      if (typeof line === 'string') expect(reply).toBe(line)
      else expect(reply).toMatch(line)
    },
  )

  it('depending on --follower-writes, a follower rejects writes with READONLY or redirects them with MOVED, and still serves reads', async () => {
    await listen({ followerWrites: 'reject' })
    server.serve()
    node.isLeader = false
    const client = await connect()
    expect(await client.exchange('SET a 1\nGET a\n', '$-1\r\n')).toBe(
      "-READONLY You can't write against a read only replica.\r\n$-1\r\n",
    )
    await server.close()
    await listen({ followerWrites: 'moved' })
    server.serve()
    const other = await connect()
    expect(await other.exchange('SET foo 1\n', '\r\n')).toMatch(/^-CLUSTERDOWN the RESP address of leader node-1/)
    node.leader = { ...STATUS.leader, metadata: { resp: '127.0.0.1:7777' } }
    expect(await other.exchange('SET foo 1\nGET foo\n', '$-1\r\n')).toBe('-MOVED 12182 127.0.0.1:7777\r\n$-1\r\n')
  })

  it('an admin command in a pipeline runs in order with the commands around it', async () => {
    await listen()
    server.serve()
    const client = await connect()
    const reply = await client.exchange('SET a 1\nRAFT SNAPSHOT\nINCR a\nRAFT LEAVE\nGET a\n', '$1\r\n2\r\n')
    expect(reply).toBe("+OK\r\n:7\r\n:2\r\n-ERR unknown subcommand 'LEAVE'. Try RAFT HELP.\r\n$1\r\n2\r\n")
    expect(node.calls).toEqual([['set'], ['increment'], 'read'])
  })

  it('an oversized command fails without affecting the rest of the pipeline', async () => {
    await listen()
    server.serve()
    const client = await connect()
    const value = 'x'.repeat(1024 * 1024)
    const large = `*3\r\n$3\r\nSET\r\n$1\r\na\r\n$${value.length}\r\n${value}\r\n`
    const reply = await client.exchange(`SET b 1\n${large}GET b\n`, '$1\r\n1\r\n')
    expect(reply).toMatch(/^\+OK\r\n-ERR command of \d+ bytes is larger than the limit of 1048576\r\n\$1\r\n1\r\n$/)
  })

  it('a SET with an oversized value returns an error, and the commands before and after it in the pipeline run exactly once', async () => {
    await listen()
    server.serve()
    const client = await connect()
    const value = 'x'.repeat(5 * 1024 * 1024)
    const large = `*3\r\n$3\r\nSET\r\n$1\r\na\r\n$${value.length}\r\n${value}\r\n`
    const reply = await client.exchange(`INCR n\n${large}INCR n\nGET a\n`, '$-1\r\n')
    expect(reply).toMatch(/^:1\r\n-ERR argument of 5242880 bytes is larger than the limit of 1048576; .*\r\n:2\r\n\$-1/)
  })

  it('the server accepts a Redis command with 100,000 arguments as long as the command is within the size limit', {
    tags: 'slow',
  }, async () => {
    await listen()
    server.serve()
    const client = await connect()
    const keys = Array.from({ length: 50_000 }, (_, i) => `$7\r\nk${100_000 + i}\r\n`)
    const values = keys.map((key) => `${key}$1\r\n1\r\n`)
    expect(await client.exchange(`*100001\r\n$4\r\nMSET\r\n${values.join('')}`, '\r\n')).toBe('+OK\r\n')
    expect(await client.exchange(`*50001\r\n$3\r\nDEL\r\n${keys.join('')}`, '\r\n')).toBe(':50000\r\n')
  })

  it('on a protocol error, the server replies to earlier commands, sends the error and closes the connection', async () => {
    await listen()
    server.serve()
    const client = await connect()
    const reply = await client.exchange('SET a 1\n*1\r\n$+1\r\n', 'never')
    expect(reply).toBe('+OK\r\n-ERR Protocol error: invalid bulk length\r\n')
    expect(client.closed).toBe(true)
  })

  it('QUIT replies and closes the connection, and later commands are not run', async () => {
    await listen()
    server.serve()
    const client = await connect()
    expect(await client.exchange('QUIT\nSET a 1\n', 'never')).toBe('+OK\r\n')
    expect(node.calls.flat()).not.toContain('increment')
    expect(node.machine.state.size).toBe(0)
  })

  it('a Redis client that closes only the sending side of its connection still receives all its replies', async () => {
    await listen()
    server.serve()
    const client = await connect()
    client.socket.end('SET a 1\nGET a\n')
    expect(await client.until(() => false)).toBe('+OK\r\n$1\r\n1\r\n')
  })

  it('when a client half-closes its connection, a pending WAIT with no timeout is aborted, but a WAIT with a timeout still gets its reply', async () => {
    await listen()
    server.serve()
    let open = (): void => {}
    node.gate = new Promise((resolve) => {
      open = resolve
    })
    const clients = await Promise.all(
      ['WAIT 1 0\n', 'WAIT 1 1000\n'].map(async (line) => ({ line, client: await connect() })),
    )
    for (const { line, client } of clients) client.socket.write(line)
    while (node.replicaCalls.length < 2) await (await connect()).exchange('PING\n', '\r\n')
    for (const { client } of clients) client.socket.end()
    const [endless, other] = ['Infinity', '1000'].map(
      (ms) => node.replicaCalls.find(([, , { timeoutMs }]) => String(timeoutMs) === ms)?.[2].signal,
    )
    await new Promise((resolve) => endless?.addEventListener('abort', resolve))
    expect(other?.aborted).toBe(false)
    open()
    expect(await clients[1]?.client.until(() => false)).toBe(':1\r\n')
  })

  it("shutting down the Redis protocol server waits for an in-flight command and sends that command's reply", async () => {
    await listen()
    server.serve()
    const client = await connect()
    let open = (): void => {}
    node.gate = new Promise((resolve) => {
      open = resolve
    })
    client.socket.write('SET a 1\n')
    await (await connect()).exchange('PING\n', '\r\n')
    const closed = server.close()
    open()
    await closed
    expect(await client.until(() => false)).toBe('+OK\r\n')
  })

  it('shutting down the Redis protocol server first answers every command of a received pipeline, even a pipeline that takes several batches', {
    tags: 'slow',
  }, async () => {
    await listen()
    server.serve()
    const client = await connect()
    let open = (): void => {}
    node.gate = new Promise((resolve) => {
      open = resolve
    })
    const count = 2 * BATCH_COMMANDS + 1
    client.socket.write('INCR a\n'.repeat(count))
    await (await connect()).exchange('PING\n', '\r\n')
    const closed = server.close()
    open()
    await closed
    expect(await client.until(() => false)).toBe(Array.from({ length: count }, (_, at) => `:${at + 1}\r\n`).join(''))
  })

  // Atlas KV promise: unread replies
  it('the server stops processing commands from a client that is not reading its replies, and resumes once the client reads again (H93)', {
    tags: 'slow',
  }, async () => {
    await listen()
    server.serve()
    const client = await connect()
    const size = 512 * 1024
    void node.machine.apply(set('big', 'x'.repeat(size)), { index: 1, term: 1, timestamp: 1 })
    client.socket.pause()
    // More than fits into the buffers of both sockets, in several batches.
    const rounds = 200
    for (let i = 0; i < rounds; i++) client.socket.write('GET big\nINCR n\n')
    const other = await connect()
    let seen = -1
    for (let n = 0; n !== seen;) {
      seen = n
      for (let i = 0; i < 50; i++) await other.exchange('PING\n', '\r\n')
      n = Number(/^\$\d+\r\n(\d+)/.exec(await other.exchange('GET n\n', '\r\n'))?.[1] ?? 0)
    }
    expect(seen).toBeLessThan(rounds)
    client.socket.resume()
    let received = 0
    client.socket.removeAllListeners('data')
    const expected = rounds * (size + `$${size}\r\n\r\n`.length)
    await new Promise<void>((resolve) => {
      client.socket.on('data', (chunk: Buffer) => {
        received += chunk.length
        if (received > expected - client.text.length) resolve()
      })
    })
    expect(await other.exchange('GET n\n', '200\r\n')).toContain('200')
  })

  it('a Redis reply larger than the size limit is replaced by an error, and the connection remains usable', async () => {
    await listen()
    server.serve()
    const size = 1024 * 1024 - 100
    void node.machine.apply(set('big', 'x'.repeat(size)), { index: 1, term: 1, timestamp: 1 })
    const client = await connect()
    const keys = Math.ceil(REPLY_BYTES / size) + 1
    const reply = await client.exchange(`MGET${' big'.repeat(keys)}\nPING\n`, 'PONG\r\n')
    expect(reply).toMatch(/^-ERR the answer has \d+ bytes and the limit is 67108864: ask for less\r\n\+PONG\r\n$/)
  })
})

describe('Reader', () => {
  it('concurrent client reads are batched into one Raft read, and a slow batch is split over several event loop turns', async () => {
    const node = new SingleNode()
    let time = 0
    const now = (): number => time
    const turns = new TurnBudget({ now })
    const reader = new Reader({ node: node as never, machine: node.machine, turns, logTime: () => 0, now })
    const read = (value: number, ms: number): Promise<unknown> => {
      const query = (): number => {
        time += ms
        return value
      }
      return reader.read([{ kind: 'read', query, reply: () => undefined }], {
        readConsistency: 'linearizable',
      } as never)
    }
    // The first read runs alone, and the others are batched.
    expect(await Promise.all([1, 2, 3, 4].map((value) => read(value, 0)))).toEqual([[1], [2], [3], [4]])
    expect(node.calls).toHaveLength(2)
    expect(await Promise.all([5, 6, 7, 8].map((value) => read(value, 20)))).toEqual([[5], [6], [7], [8]])
    expect(node.calls).toHaveLength(4)
  })
})
