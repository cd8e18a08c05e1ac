import { createServer } from 'node:https'
import { adminHandler } from 'helios-raft/admin'
import { expect, it, onTestFinished, vi } from 'vitest'
import { issueCertificate, makeAuthority } from '../../support/certificates.js'
import { freeAddresses } from '../../support/free-addresses.js'
import { tempDirectory } from '../../support/temp-directory.js'
import { helios } from '../../unit/cli/helios.js'
import { command, fileWith, ServedNodes, serve, TOKEN } from './served-nodes.js'

function setEnvironment(name: string, value: string): void {
  vi.stubEnv(name, value)
  onTestFinished(() => void vi.unstubAllEnvs())
}

it('the endpoints and the token file come from the environment, unless flags give them', async () => {
  const { endpoints } = await ServedNodes.of('ab')
  setEnvironment('HELIOS_RAFT_ENDPOINTS', endpoints['a']!)
  setEnvironment('HELIOS_RAFT_TOKEN_FILE', fileWith(TOKEN))
  expect((await helios('status')).stdout).toContain(endpoints['a'])
  expect((await helios('status', '--endpoints', endpoints['b']!)).stdout).not.toContain(endpoints['a'])
})

it('over TLS the certificate is always checked, against --tls-ca, before the token is sent', {
  tags: 'slow',
}, async () => {
  const { nodes } = await ServedNodes.of('a')
  const [authority, other] = await Promise.all([makeAuthority(), makeAuthority()])
  const admin = adminHandler(nodes['a']!, { token: TOKEN })
  let requestCount = 0
  const server = createServer(await issueCertificate(authority, 'a'), (request, response) => {
    requestCount += 1
    void admin(request, response)
  })
  const address = await serve(server)
  setEnvironment('NODE_TLS_REJECT_UNAUTHORIZED', '0')
  const warnings = vi.spyOn(process, 'emitWarning').mockImplementation(() => {})
  onTestFinished(() => warnings.mockRestore())

  const untrusted = await command([`https://${address}`], 'status')
  expect(untrusted).toMatchObject({ code: 1, stdout: expect.stringContaining('give --tls-ca') })
  expect(await command([address], 'status', '--tls-ca', fileWith(other.cert))).toMatchObject({ code: 1 })
  expect((await command([address], 'status')).stdout).toContain('whether it expects HTTPS')
  expect(requestCount).toBe(0)
  expect(await command([address], 'status', '--tls-ca', fileWith(authority.cert))).toMatchObject({ code: 0 })
})

it('an endpoint that is closed, hangs or is not ours is reported by name, and the others still serve', {
  tags: 'slow',
}, async () => {
  const served = await ServedNodes.of('abc')
  const ours = { 'Helios-Node': 'x' }
  let isRedirectFollowed = false
  const target = await serve(() => (isRedirectFollowed = true))
  const broken: [string, string][] = [
    [(await freeAddresses(1))[0]!, 'check that the node runs'],
    [await serve(() => {}), 'no answer for 2000 ms'],
    [await serve((_, response) => response.writeHead(200, ours).write('{')), 'no answer for 2000 ms'],
    [await serve((_, response) => response.end('<html>')), 'HTTP 200, from something other than adminHandler'],
    [await serve((_, response) => response.writeHead(307, { Location: `http://${target}` }).end()), 'not followed'],
    [await serve((_, response) => response.writeHead(200, ours).end('{"id":"x"}')), 'not the status of a node'],
    [await serve(({ socket }) => socket.end('-ERR unknown command\r\n')), 'that this is its admin port'],
  ]
  const endpoints = [...broken.map(([endpoint]) => endpoint), served.endpoints['a']!]
  const { code, stdout } = await command(endpoints, 'status', '--timeout', '2s')
  expect(code).toBe(1)
  expect(stdout).toMatch(/^a +a +voter +leader/m)
  for (const [endpoint, problem] of broken) expect(stdout).toMatch(new RegExp(`${endpoint}: .*${problem}`))
  expect(isRedirectFollowed).toBe(false)
  expect(await command(endpoints, 'members', 'demote', 'c', '--timeout', '2s')).toMatchObject({ code: 0 })
  expect((await command(endpoints.slice(0, 1), 'snapshot')).stderr).toContain('no endpoint has answered')
})

it("an endpoint's text can neither control the terminal nor echo the token", async () => {
  const served = await ServedNodes.of('a')
  const text = '\u001b[2J\nerror: forged\u202e'
  await served.nodes['a']!.updateMember('a', { metadata: { note: text } })
  const echo = await serve(({ headers }, response) => {
    const error = { message: `${text} ${headers.authorization}` }
    response.writeHead(400, { 'Helios-Node': 'x' }).end(JSON.stringify({ error }))
  })
  for (const args of [['status'], ['status', '--json'], ['members', 'list'], ['members', 'list', '--json']] as const) {
    const { stdout, stderr } = await command([echo, served.endpoints['a']!], args[0], ...args.slice(1))
    expect(stdout).toContain('forged')
    for (const raw of ['\u001b', '\u202e', '\nerror: forged', TOKEN]) expect(stdout + stderr).not.toContain(raw)
  }
})

it('endpoints of different clusters are reported, and no command changes either', { tags: 'slow' }, async () => {
  const one = await ServedNodes.of('ab')
  const other = await ServedNodes.of('ab')
  const endpoints = [...Object.values(one.endpoints), other.endpoints['a']!]
  const status = await command(endpoints, 'status')
  expect(status).toMatchObject({ code: 1, stdout: expect.stringContaining('another cluster') })
  for (const endpoint of endpoints) expect(status.stdout).toContain(endpoint)
  for (const [name, ...args] of [
    ['members', 'remove', 'b'],
    ['transfer-leader'],
    ['snapshot'],
    ['backup', `${tempDirectory('admin-')}/backup`],
  ] as const) {
    const { code, stderr } = await command(endpoints, name, ...args)
    expect([code, stderr]).toEqual([1, expect.stringContaining('different clusters')])
  }
  expect([...one.warnings, ...other.warnings].filter(({ message }) => message === 'Admin call')).toEqual([])
})

it("a change that ends in a proxy's timeout is reported as possibly made", async () => {
  const admin = adminHandler((await ServedNodes.of('ab')).nodes['a']!, { token: TOKEN })
  const proxy = await serve((request, response) =>
    request.method === 'GET' ? admin(request, response) : response.writeHead(504).end(),
  )
  const { stderr } = await command([proxy], 'members', 'remove', 'b')
  expect(stderr).toMatch(/HTTP 504.*the proxy's timeout. The call may have taken effect/)
})

it('a call that a load balancer passes to another member than the chosen one is refused', async () => {
  const { nodes } = await ServedNodes.of('ab')
  const [a, b] = Object.values(nodes).map((node) => adminHandler(node, { token: TOKEN }))
  const balancer = await serve((request, response) => (request.method === 'GET' ? a! : b!)(request, response))
  const { code, stderr } = await command([balancer], 'snapshot', '--member', 'a', '--compact')
  expect([code, stderr]).toEqual([1, expect.stringContaining("not a load balancer's")])
  expect(nodes['b']!.status().snapshotIndex).toBe(0)
})
