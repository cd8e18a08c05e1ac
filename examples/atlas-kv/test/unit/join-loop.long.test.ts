// --raft-join: which members the node asks, over which protocol, how often, and when it doesn't ask at all.
import { createServer as createHttpServer } from 'node:http'
import { type AddressInfo, createServer, type Server } from 'node:net'
import { afterEach, describe, expect, it } from 'vitest'
import { JoinLoop } from '../../src/server/join-loop.js'

const JOINER = { id: 'node-4', address: '127.0.0.1:7003', addresses: { resp: '', http: '127.0.0.1:8380' } }
const servers: Server[] = []

afterEach(async () => {
  await Promise.all(servers.splice(0).map((server) => new Promise((resolve) => server.close(resolve))))
})

async function listen(server: Server): Promise<{ host: string; port: number }> {
  servers.push(server)
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  return { host: '127.0.0.1', port: (server.address() as AddressInfo).port }
}

/** Creates a member that returns these responses in order. */
function httpMember(bodies: string[], answers: (readonly [status: number, body: object])[]): Server {
  return createHttpServer((request, response) => {
    let body = ''
    request.on('data', (chunk) => (body += String(chunk)))
    request.on('end', () => {
      bodies.push(`${request.method} ${request.url} ${body}`)
      const [status, answer] = answers.shift() ?? [500, {}]
      response.writeHead(status, { 'Content-Type': 'application/json', Connection: 'close' })
      response.end(JSON.stringify(answer))
    })
  })
}

/** No leader has contacted the node. */
const NOT_CONTACTED = { configuration: { members: [] }, suffrage: 'none', leaderContactMs: null }

function joinLoop(
  members: readonly { host: string; port: number }[],
  status: object | (() => object) = NOT_CONTACTED,
  patienceMs?: number,
) {
  const statusNow = () => (typeof status === 'function' ? status() : status) as never
  const lines: string[] = []
  const log = (fields: object, message: string): void => {
    lines.push(`${message} ${(fields as { reason?: string }).reason ?? ''}`.trim())
  }
  const logger = { debug: log, info: log, warn: log, error: log }
  const node = { status: statusNow, read: (async (query: () => unknown) => ({ value: query() })) as never }
  return { lines, loop: new JoinLoop({ node, members, joiner: JOINER, logger, settleMs: 0, patienceMs }) }
}

const membershipStatus = (isInside: boolean) => ({
  configuration: { members: isInside ? [{ id: 'node-4' }] : [] },
  suffrage: isInside ? 'voter' : 'none',
})

describe('JoinLoop', () => {
  it('a joining node that is told it is already a member, but is never contacted, warns that its storage may have been replaced and retries', async () => {
    const seen: string[] = []
    const answers = [
      [200, {}],
      [201, {}],
    ] as const
    const member = await listen(httpMember(seen, [...answers]))
    const { loop, lines } = joinLoop([member])
    await loop.run()
    expect(lines).toEqual([
      'Asking to join',
      'Already a member: waiting for the cluster',
      expect.stringMatching(
        /^'node-4' is a member, but .* another store .* RAFT REMOVE node-4 .* joins by itself then$/,
      ),
      'Asking to join',
      'Joined the cluster',
    ])
  })

  it('a joining node stops sending join requests once it is told it is already a member and the cluster has contacted it', async () => {
    const seen: string[] = []
    const member = await listen(httpMember(seen, [[200, {}]]))
    const { loop, lines } = joinLoop([member], () => membershipStatus(seen.length > 0))
    await loop.run()
    expect(lines).toEqual(['Asking to join', 'Joined the cluster'])
  })

  it.each([
    ['learner', 2],
    ['voter', 1],
  ])(
    'a joining node ignores an outdated membership that lists it as a voter: if it is currently a %s, it sends %i join request(s)',
    async (current, requests) => {
      const seen: string[] = []
      const member = await listen(
        httpMember(seen, [
          [504, {}],
          [200, {}],
        ]),
      )
      let suffrage = 'voter'
      const status = () => (seen.length === 0 ? NOT_CONTACTED : { ...membershipStatus(true), suffrage })
      const read = async (query: () => unknown) => {
        suffrage = current
        return { value: query() }
      }
      const logger = { debug() {}, info() {}, warn() {}, error() {} }
      await new JoinLoop({ node: { status, read } as never, members: [member], joiner: JOINER, logger }).run()
      expect(seen).toHaveLength(requests)
    },
  )

  it("a joining node advises using a member's HTTP or Redis port when the given port closes the connection without replying, as a Raft port does", async () => {
    const raft = await listen(createServer((socket) => socket.on('error', () => {}).once('data', () => socket.end())))
    const { loop, lines } = joinLoop([raft, await listen(httpMember([], [[201, {}]]))])
    await loop.run()
    expect(lines[1]).toMatch(/^Not joined yet it closed the connection \(\w+\): name the HTTP or RESP port of a member/)
  })

  it('a joining node retries its HTTP join request until the cluster adds the node, and logs each failure', async () => {
    const seen: string[] = []
    const busy = { error: { message: 'another change is under way' } }
    const member = await listen(
      httpMember(seen, [
        [409, busy],
        [201, {}],
      ]),
    )
    const { loop, lines } = joinLoop([member])
    await loop.run()
    const asked = `POST /admin/nodes {"id":"node-4","address":"127.0.0.1:7003","metadata":{"resp":"","http":"127.0.0.1:8380"}}`
    expect(seen).toEqual([asked, asked])
    expect(lines).toEqual([
      'Asking to join',
      'Not joined yet HTTP 409: another change is under way',
      'Asking to join',
      'Joined the cluster',
    ])
  })

  it("a joining node switches from HTTP to the RAFT ADD command when the given member's port speaks the Redis protocol", async () => {
    let seen = ''
    const member = await listen(
      createServer((socket) => {
        socket.on('error', () => {})
        socket.on('data', (data) => {
          const text = data.toString()
          if (!text.startsWith('*')) return socket.end("-ERR unknown command 'POST'\r\n")
          seen = text
          socket.write('+OK\r\n')
        })
      }),
    )
    const { loop, lines } = joinLoop([member], () => membershipStatus(seen !== ''))
    await loop.run()
    expect(seen).toBe('*4\r\n$4\r\nRAFT\r\n$3\r\nADD\r\n$6\r\nnode-4\r\n$14\r\n127.0.0.1:7003\r\n')
    expect(lines).toEqual(['Asking to join', 'Joined the cluster'])
  })

  it.each(['220 mail ready\r\n', 'SSH-2.0-OpenSSH_9.6\r\n', '*1\r\n'.repeat(10_000)])(
    'a joining node logs an error and tries the next address when an unrelated server answers its join request (case %#)',
    async (greeting) => {
      const stranger = createServer((socket) => {
        socket.on('error', () => {}).resume()
        socket.write(greeting)
      })
      const { loop, lines } = joinLoop([await listen(stranger), await listen(httpMember([], [[201, {}]]))])
      await loop.run()
      expect(lines[1]).toMatch(
        /^Not joined yet (what answers there is not a RESP server|the server sent a reply beyond)/,
      )
      expect(lines.at(-1)).toBe('Joined the cluster')
    },
  )

  it("a joining node tries the next member's address when the first member refuses the connection", async () => {
    const gone = await listen(createServer())
    await new Promise((resolve) => servers.shift()?.close(resolve))
    const seen: string[] = []
    const member = await listen(httpMember(seen, [[201, {}]]))
    const { loop, lines } = joinLoop([gone, member])
    await loop.run()
    expect(seen).toHaveLength(1)
    expect(lines[1]).toMatch(/^Not joined yet no answer \(ECONNREFUSED\)/)
  })

  // Atlas KV promise: hung member
  it('a joining node also sends its join request to a second member when the first member is slow to respond', async () => {
    const hung = await listen(createServer((socket) => void socket.on('error', () => {}).resume()))
    const member = await listen(httpMember([], [[201, {}]]))
    const { loop, lines } = joinLoop([hung, member], NOT_CONTACTED, 1)
    await loop.run()
    expect(lines.slice(0, 3)).toEqual([
      'Asking to join',
      'No answer yet: asking the next member, too',
      'Asking to join',
    ])
    expect(lines.at(-1)).toBe('Joined the cluster')
  })

  it('a joining node does not send its join request to a second member while it is hearing from the leader, as during a long log catch-up', async () => {
    let looks = 0
    let catchesUp = (): void => {}
    const hasCaughtUp = new Promise<void>((resolve) => (catchesUp = resolve))
    const member = createHttpServer((_, response) => void hasCaughtUp.then(() => response.writeHead(201).end('{}')))
    const seen: string[] = []
    const members = [await listen(member), await listen(httpMember(seen, []))]
    const status = () => {
      looks += 1
      if (looks === 5) catchesUp()
      return { ...NOT_CONTACTED, leaderContactMs: 0 }
    }
    const { loop, lines } = joinLoop(members, status, 1)
    await loop.run()
    expect(seen).toEqual([])
    expect(lines).toEqual(['Asking to join', 'Joined the cluster'])
  })

  it.each(['voter', 'learner'])(
    'a joining node stops sending join requests if the cluster has already added it as a %s under a different address',
    async (suffrage) => {
      const seen: string[] = []
      const refusal = { error: { message: "'node-4' is already a member at localhost:7003: update or remove it" } }
      const member = await listen(httpMember(seen, [[409, refusal]]))
      const { loop, lines } = joinLoop([member], () =>
        seen.length > 0 ? { ...membershipStatus(true), suffrage } : NOT_CONTACTED,
      )
      await loop.run()
      expect(lines).toEqual(['Asking to join', 'Joined the cluster'])
    },
  )

  it('a joining node keeps sending join requests while it is only a learner, since the leader may have given up promoting it to voter', async () => {
    const seen: string[] = []
    const givenUp = { error: { message: 'given up' } }
    const answers = [
      [504, givenUp],
      [200, {}],
    ] as const
    const member = await listen(httpMember(seen, [...answers]))
    const learner = { ...membershipStatus(true), suffrage: 'learner' }
    const { loop, lines } = joinLoop([member], () => (seen.length > 0 ? learner : NOT_CONTACTED))
    await loop.run()
    expect(lines).toEqual([
      'Asking to join',
      'Not joined yet HTTP 504: given up',
      'Asking to join',
      'Joined the cluster',
    ])
  })

  it.each([
    ['learner', 'Already a member'],
    ['none', 'Removed from the cluster: add it again with RAFT ADD'],
  ])(
    'a node started with --raft-join sends no join request if it already has a stored cluster membership (voting status: %s)',
    async (suffrage, line) => {
      const { loop, lines } = joinLoop([{ host: '127.0.0.1', port: 1 }], {
        configuration: { members: [{ id: 'node-1' }] },
        suffrage,
      })
      await loop.run()
      expect(lines).toEqual([line])
    },
  )

  it("stop() ends a node's attempts to join a cluster, even while a join request is waiting for a response", async () => {
    let asked = (): void => {}
    const hasAsked = new Promise<void>((resolve) => (asked = resolve))
    const member = await listen(createHttpServer(() => asked()))
    const { loop } = joinLoop([member])
    const run = loop.run()
    await hasAsked
    loop.stop()
    await run
  })
})
