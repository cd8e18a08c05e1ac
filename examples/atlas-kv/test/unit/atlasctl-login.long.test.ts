// atlasctl against different servers: clusters with TLS and passwords, and servers that are not Atlas KV.
import { readFileSync, writeFileSync } from 'node:fs'
import { createServer as createHttpServer, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { afterEach, beforeAll, describe, expect, it } from 'vitest'
import { resolveAtlasctlOptions } from '../../src/config/atlasctl-options.js'
import type { OperatorCommand } from '../../src/config/operator-options.js'
import type { Access } from '../../src/access/access.js'
import { Certificates } from '../../src/net/certificates.js'
import { ClientFaults } from '../../src/net/client-faults.js'
import { TlsTerminator } from '../../src/net/tls-terminator.js'
import { NodeClient } from '../../src/net/node-client.js'
import { tlsReason } from '../../src/net/outbound.js'
import { identityProblem } from '../../src/net/server-name.js'
import { HttpServer } from '../../src/http/http-server.js'
import { RespServer } from '../../src/resp/resp-server.js'
import { runOperatorCommand } from '../../src/tools/operator.js'
import { fillDirectory } from '../../../../test/support/certificates.js'
import { tempDirectory } from '../../../../test/support/temp-directory.js'
import { accessOf, OPEN } from './access.js'
import { httpOptionsOf, SingleNode } from './single-node.js'

const logger = { debug() {}, info() {}, warn() {}, error() {} }
const ends: (() => unknown)[] = []
let directory = ''
const file = (name: string): string => join(directory, name)

beforeAll(async () => {
  directory = tempDirectory('atlas-login-')
  await fillDirectory({ directory, nodes: ['node-1'], days: 1, newKeys: false })
  await fillDirectory({ directory: file('other'), nodes: ['node-1'], days: 1, newKeys: false })
  writeFileSync(file('password'), 'the password\nan older one\n', { mode: 0o600 })
  writeFileSync(file('wrong'), 'not the password\n', { mode: 0o600 })
  writeFileSync(file('users'), 'ann read of ann\nroot admin of root\n', { mode: 0o600 })
  writeFileSync(file('ann'), 'of ann\n', { mode: 0o600 })
})

afterEach(async () => {
  for (const end of ends.splice(0).reverse()) await end()
})

async function atlas({ tls = false } = {}): Promise<string> {
  const node = new SingleNode()
  const access = await accessOf({ passwordFile: file('password'), usersFile: file('users') })
  const files = { cert: file('node-1.crt'), key: file('node-1.key'), ca: file('ca.crt') }
  const refusal = 'HTTP/1.1 400 Bad Request\r\nConnection: close\r\n\r\nthis port takes TLS only\n'
  const faults = new ClientFaults({ logger, now: () => 0 })
  const door = new TlsTerminator({
    certificates: new Certificates({ files, logger }),
    takesPlain: false,
    refusal,
    faults,
  })
  const address = { host: '127.0.0.1', port: 0 }
  const server = new HttpServer({ ...httpOptionsOf(node, access), address }, tls ? door : null)
  await server.listen()
  ends.push(() => server.close())
  return `127.0.0.1:${server.port}`
}

/** Starts the server until the test ends, and returns its address. */
async function served(server: Server): Promise<string> {
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  ends.push(() => new Promise((resolve) => server.close(resolve)))
  return `127.0.0.1:${(server.address() as AddressInfo).port}`
}

async function run(line: string, address: string, environment: Record<string, string> = {}): Promise<string> {
  const words = line.replaceAll('@', `${directory}/`).split(' ')
  const command = resolveAtlasctlOptions([...words, '--addr', address], environment) as OperatorCommand
  return (await runOperatorCommand(command)).text
}

describe('atlasctl in a cluster with a password', () => {
  it('atlasctl authenticates with a password from a file or the environment, also over TLS', async () => {
    const plain = await atlas()
    const secured = await atlas({ tls: true })
    const saved = 'the state of index 7 is saved'
    expect(await run('snapshot --requirepass-file @password', plain)).toBe(saved)
    expect(await run('snapshot', plain, { ATLAS_REQUIREPASS: 'an older one' })).toBe(saved)
    expect(await run('snapshot --tls-ca @ca.crt --requirepass-file @password', secured)).toBe(saved)
    expect(await run('members list --user ann --requirepass-file @ann', plain)).toContain('node-1')
  })

  it.each([
    ['snapshot', /needs a password: add --requirepass-file FILE, or set ATLAS_REQUIREPASS$/],
    ['snapshot --requirepass-file @wrong', /refused: the password is wrong/],
    ['snapshot --requirepass-file @none', /cannot read --requirepass-file/],
    ['snapshot --user ann --requirepass-file @ann', /refused: this needs the right admin, and ann has the right read/],
    ['snapshot --tls-ca @ca.crt --requirepass-file @password', /does not use TLS on that port .* omit --tls-ca/],
    ['snapshot --user ann', /--user "ann" needs a password/],
  ])('atlasctl %s fails with a specific error against a server with a password', async (line, message) => {
    await expect(run(line, await atlas())).rejects.toThrow(message)
  })

  it.each([
    ['snapshot', /takes TLS only: add --tls-ca FILE/],
    ['snapshot --tls-ca @other/ca.crt', /certificate was not issued by the authority of --tls-ca/],
    ['snapshot --tls-ca @password', /holds no certificate in PEM/],
  ])('atlasctl %s fails with a specific error against a TLS server', async (line, message) => {
    await expect(run(line, await atlas({ tls: true }))).rejects.toThrow(message)
  })
})

it('atlasctl status distinguishes members that reject the password, require TLS or do not respond', async () => {
  const silent = await served(createHttpServer().on('connection', (socket) => socket.destroy()))
  const members = { 'node-1': await atlas(), 'node-2': await atlas({ tls: true }), 'node-3': silent }
  const nodes = Object.entries(members).map(([id, http]) => ({
    id,
    http,
    address: 'h:1',
    suffrage: 'voter',
    resp: null,
  }))
  const answer = JSON.stringify({ leader: 'node-1', term: 1, seenBy: 'node-1', isJoint: false, nodes })
  const asked = await served(
    createHttpServer((_, response) => void response.setHeader('Connection', 'close').end(answer)),
  )
  expect(await run('status --requirepass-file @wrong', asked)).toMatch(
    /node-1 refuses the password: give all nodes the same ones; node-2 takes TLS only; node-3 does not answer$/,
  )
})

describe('atlasctl status for a member without HTTP', () => {
  /** Returns the output when the cluster's only member is reachable only over RESP. */
  async function printed(line: string, access: Access, name = 'node-1'): Promise<string> {
    const node = new SingleNode()
    node.members = node.members.slice(0, 1)
    const parts = { node: node as never, writer: node.writer, machine: node.machine, admin: node.admin, access }
    const rest = { version: '0.2.0', readConsistency: 'linearizable' as const, report: () => {}, now: () => 0 }
    const server = new RespServer({ ...parts, ...rest, followerWrites: 'forward', logTime: () => 0 })
    await server.listen({ host: '127.0.0.1', port: 0 })
    server.serve()
    ends.push(() => server.close())
    const member = { id: name, http: null, resp: `127.0.0.1:${server.port}`, address: 'h:1', suffrage: 'voter' }
    const nodes = [{ ...member, isLeader: true, lag: 0, lastContactMs: 0 }]
    const answer = JSON.stringify({ leader: name, term: 3, seenBy: name, isJoint: false, nodes })
    const asked = await served(
      createHttpServer((_, response) => void response.setHeader('Connection', 'close').end(answer)),
    )
    return await run(line, asked)
  }

  it('atlasctl status uses the Redis protocol to query a member that has no HTTP port, without sending the password itself', async () => {
    const row =
      /\nnode-1 +h:1 +leader +yes +3 +8 +7 +0 +0 ms +-\nhealthy: all 1 members answer, node-1 leads in term 3$/
    const secured = await accessOf({ passwordFile: file('password'), usersFile: file('users') })
    expect(await printed('status', OPEN)).toMatch(row)
    expect(await printed('status --requirepass-file @password', OPEN)).toMatch(row)
    expect(await printed('status --requirepass-file @password', secured)).toMatch(row)
  })

  it('atlasctl status explains why it could not get the status of a member that has no HTTP port', async () => {
    const secured = () => accessOf({ passwordFile: file('password'), usersFile: file('users') })
    expect(await printed('status', await secured())).toMatch(/unhealthy: node-1 refuses the password/)
    expect(await printed('status --requirepass-file @wrong', await secured())).toMatch(/node-1 refuses the password/)
    const astray = await printed('status --requirepass-file @password', await secured(), 'node-7')
    expect(astray).toMatch(/node-7 has no HTTP port, and replied over RESP: ERR the request is for another node/)
  })
})

describe('atlasctl against an unrelated HTTP server', () => {
  it.each(['{}', '[]', 'null', '<html>', '{"name":"other"}'])(
    'atlasctl reports that a server responding with %s is not an Atlas KV node',
    async (body) => {
      const address = await served(
        createHttpServer((_request, response) => void response.setHeader('Connection', 'close').end(body)),
      )
      for (const line of ['snapshot', 'members list', 'members remove x', 'transfer-leader', 'status']) {
        await expect(run(line, address), line).rejects.toThrow(
          /is not an Atlas KV node: its answer lacks .* name the HTTP port of a node/,
        )
      }
    },
  )
})

describe('NodeClient during a migration to TLS', () => {
  it('NodeClient falls back to plaintext for a peer without TLS if allowed, and otherwise reports the mismatch', async () => {
    const [host = '', port] = (await atlas()).split(':')
    const target = { address: { host, port: Number(port) }, id: 'node-1' }
    const request = { method: 'GET', path: '/version', signal: AbortSignal.timeout(20_000) }
    const client = (takesPlain: boolean) => {
      const trust = { ca: readFileSync(file('ca.crt'), 'utf8'), namesNodes: true, takesPlain }
      return new NodeClient({ trust: () => trust, key: async () => null })
    }
    expect((await client(true).ask(target, request)).status).toBe(200)
    const refused: unknown = await client(false)
      .ask(target, request)
      .catch((error: unknown) => error)
    expect(tlsReason(refused)).toMatch(/^the server does not use TLS on that port/)
  })
})

describe('server certificate checks', () => {
  it('a certificate that is not yet valid produces advice to compare the clocks', () => {
    expect(tlsReason(Object.assign(new Error(), { code: 'CERT_NOT_YET_VALID' }))).toMatch(/compare the clocks/)
  })

  const problem = (subjectaltname: string, id: string | null, namesNodes = true) =>
    identityProblem({ host: 'h', id, namesNodes }, { subjectaltname } as never)?.message

  it("a server's TLS certificate must name the expected node id, but a matching host name is enough when node ids are not required", () => {
    expect(problem('URI:raft://c/node-1', 'node-1')).toBeUndefined()
    expect(problem('URI:raft://c/node-2, DNS:node-1', 'node-1')).toMatch(/and not node-1$/)
    expect(problem('DNS:node-1', 'node-1')).toBeUndefined()
    expect(problem('DNS:NODE-1, DNS:*, DNS:h', 'node-1')).toMatch(/and not node-1$/)
    expect(problem('DNS:h', 'node-1', false)).toBeUndefined()
    expect(problem('URI:raft://c/node-2, DNS:h', 'node-1', false)).toMatch(/and not node-1$/)
    expect(problem('URI:raft://c/node-2', null)).toBeUndefined()
    expect(problem('DNS:h', null)).toBeUndefined()
    expect(problem('DNS:other', null)).toMatch(/altnames/)
    expect(problem('DNS:"a, DNS:node-1"', 'node-1')).toMatch(/and not node-1$/)
  })
})
