// What atlasctl prints for a node's responses, when there is no response, and when it is interrupted while waiting.
import { createServer as createHttpServer, type RequestListener } from 'node:http'
import { type AddressInfo, createServer, type Server } from 'node:net'
import { afterEach, describe, expect, it, vi } from 'vitest'
import { resolveAtlasctlOptions } from '../../src/config/atlasctl-options.js'
import type { DataCommand } from '../../src/config/data-options.js'
import type { OperatorCommand } from '../../src/config/operator-options.js'
import { accessData } from '../../src/tools/data-access.js'
import { runOperatorCommand } from '../../src/tools/operator.js'

const servers: Server[] = []

afterEach(async () => {
  await Promise.all(servers.splice(0).map((server) => new Promise((resolve) => server.close(resolve))))
})

async function listen(server: Server): Promise<string> {
  servers.push(server)
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  return `127.0.0.1:${(server.address() as AddressInfo).port}`
}

const httpNode = (answer: RequestListener) => listen(createHttpServer(answer))

function command(line: string, address: string): OperatorCommand {
  return resolveAtlasctlOptions([...line.split(' '), '--addr', address]) as OperatorCommand
}

describe('atlasctl status', () => {
  it('atlasctl status reports an unhealthy result when the queried node has been removed from the cluster', async () => {
    const member = { id: 'node-2', address: 'h:1', suffrage: 'voter', change: null, isLeader: false, http: null }
    const nodes = [{ ...member, resp: null, replication: null, lag: null, lastContactMs: null }]
    const seen = { leader: null, term: 3, commitIndex: 7, seenBy: 'node-1', isJoint: false, nodes }
    const address = await httpNode((_request, response) => {
      response.setHeader('Connection', 'close').end(JSON.stringify(seen))
    })
    const { text, isHealthy } = await runOperatorCommand(command('status', address))
    expect(isHealthy).toBe(false)
    expect(text).toContain('unhealthy: node-1, which was asked, is not a member of the cluster (any more)')
    expect(text).not.toContain('there is no leader')
  })

  it.each([
    [30, true, 'healthy: all 1 members answer'],
    [9_000, false, 'unhealthy: node-1 has had no recent contact and has not announced a client address'],
    [null, false, 'unhealthy: node-1 has had no recent contact and has not announced a client address'],
  ])(
    'if a member has no client port to query, atlasctl status infers its health from its last contact with the leader (%s ms ago)',
    async (lastContactMs, isWell, verdict) => {
      const member = { id: 'node-1', address: 'h:1', suffrage: 'voter', change: null, isLeader: false, http: null }
      const nodes = [{ ...member, resp: null, replication: 'replicate', lag: 0, lastContactMs }]
      const seen = { leader: 'node-1', term: 3, commitIndex: 7, seenBy: 'node-1', isJoint: false, nodes }
      const address = await httpNode((_request, response) => {
        response.setHeader('Connection', 'close').end(JSON.stringify(seen))
      })
      const { text, isHealthy } = await runOperatorCommand(command('status', address))
      expect(isHealthy).toBe(isWell)
      expect(text).toContain(verdict)
      expect(text).not.toContain('consistent')
    },
  )
})

describe('atlasctl against a non-HTTP port', () => {
  it.each([
    [
      'responds in another protocol',
      "-ERR unknown command 'GET'\r\n",
      /what answers there is not HTTP; name the HTTP port/,
    ],
    [
      'closes the connection without responding',
      '',
      /the connection was closed without an answer; is it the HTTP port of a node\?/,
    ],
  ])(
    'atlasctl tells the user to specify the HTTP port when the server at the given address %s',
    async (_name, bytes, reason) => {
      const address = await listen(
        createServer((socket) => socket.on('error', () => {}).once('data', () => socket.end(bytes))),
      )
      await expect(runOperatorCommand(command('members list', address))).rejects.toThrow(reason)
    },
  )
})

describe('atlasctl when nothing listens', () => {
  it('atlasctl suggests what to check when nothing listens, also for a host name with several addresses', async () => {
    const server = createServer()
    const address = await listen(server)
    await new Promise((resolve) => server.close(resolve))
    servers.pop()
    for (const asked of [address, address.replace('127.0.0.1', 'localhost')]) {
      await expect(runOperatorCommand(command('members list', asked))).rejects.toThrow(
        `no answer from ${asked}: nothing listens there; is the node up, and does it have HTTP (--http)?`,
      )
    }
  })
})

describe('atlasctl and a node that hangs', () => {
  afterEach(() => void vi.restoreAllMocks())

  const hang = () => listen(createServer((socket) => socket.on('error', () => {}).resume()))

  /** Makes every timeout expire immediately. Returns the requested timeouts, in ms. */
  function endLimits(): readonly number[] {
    const limits: number[] = []
    const limitOf = AbortSignal.timeout.bind(AbortSignal)
    vi.spyOn(AbortSignal, 'timeout').mockImplementation((ms) => {
      limits.push(ms)
      return limitOf(1)
    })
    return limits
  }

  it.each(['status', 'doctor', 'members list'])('atlasctl %s times out after five seconds', async (line) => {
    const address = await hang()
    const limits = endLimits()
    const told = `no answer from ${address} within 5 seconds; name another node with --addr`
    await expect(runOperatorCommand(command(line, address))).rejects.toThrow(told)
    expect(limits).toEqual([5_000])
  })

  it('atlasctl get waits 150 seconds before timing out, because a value may be large', async () => {
    const address = await hang()
    const limits = endLimits()
    const get = resolveAtlasctlOptions(['get', 'key', '--addr', address]) as DataCommand
    const told = `no answer from ${address} within 150 seconds; name another node with --addr`
    await expect(accessData(get)).rejects.toThrow(told)
    expect(limits).toEqual([150_000])
  })

  it('atlasctl waits 150 seconds for a membership change, and its timeout error warns that the change may still take effect', async () => {
    const address = await hang()
    const limits = endLimits()
    const told = `no answer from ${address} within 150 seconds; the request may still take effect`
    await expect(runOperatorCommand(command('members add node-4 h:2', address))).rejects.toThrow(told)
    expect(limits).toEqual([150_000])
  })

  it('atlasctl doctor queries all given addresses concurrently, and lists the addresses in its error if none responds', async () => {
    const places = [await hang(), await hang()]
    const limits = endLimits()
    const told = `no answer from ${places.join(', ')}: is a node up there`
    await expect(runOperatorCommand(command('doctor', places.join(',')))).rejects.toThrow(told)
    expect(limits).toEqual([2_000, 2_000])
  })
})

describe('interrupting atlasctl while it waits', () => {
  it.each([
    ['members add node-4 h:2', /^interrupted by SIGINT: the cluster is still adding node-4; .* members remove node-4 /],
    ['members remove node-4', /^interrupted by SIGINT: the request may still take effect: see .* status /],
  ])(
    "interrupting 'atlasctl %s' with SIGINT prints a warning that the membership change may still take effect",
    async (line, told) => {
      const abort = new AbortController()
      const address = await httpNode(() => abort.abort(new Error('interrupted by SIGINT')))
      await expect(runOperatorCommand(command(line, address), abort.signal)).rejects.toThrow(told)
    },
  )
})
