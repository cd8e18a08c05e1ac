import { X509Certificate } from 'node:crypto'
import { once } from 'node:events'
import { readFileSync, rmSync, statSync } from 'node:fs'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { connect, createServer, type TLSSocket } from 'node:tls'
import { beforeEach, describe, expect, it } from 'vitest'
import {
  issueCertificate,
  type KeyAndCertificate,
  makeAuthority,
} from '../../../examples/certificates/src/certificates.js'
import { fillDirectory } from '../../../examples/certificates/src/directory.js'
import { resolveOptions } from '../../../examples/certificates/src/options.js'
import { tempDirectory } from '../../support/temp-directory.js'

const DAY_MS = 86_400_000

/** Runs a mutual TLS handshake. Returns the peer subject that each end saw, or its handshake error. */
async function shakeHands(authority: KeyAndCertificate, server: KeyAndCertificate, client: KeyAndCertificate) {
  const ca = authority.cert
  const listener = createServer({ ...server, ca, requestCert: true, minVersion: 'TLSv1.3' })
  listener.listen(0, '127.0.0.1')
  await once(listener, 'listening')
  const { port } = listener.address() as AddressInfo
  const accepted = new Promise<string>((resolve) => {
    listener.on('secureConnection', (socket: TLSSocket) => {
      resolve(`${socket.getProtocol()} ${socket.getPeerX509Certificate()?.subject}`)
      socket.end()
    })
    listener.on('tlsClientError', (error) => resolve(error.message))
  })
  const socket = connect({ ...client, ca, host: '127.0.0.1', port })
  const dialled = new Promise<string>((resolve) => {
    socket.on('secureConnect', () => resolve(`${socket.getPeerX509Certificate()?.subject}`))
    socket.on('error', (error) => resolve(error.message))
  })
  socket.resume()
  const said = { client: await dialled, server: await accepted }
  socket.destroy()
  listener.close()
  return said
}

describe('test certificates', () => {
  it('certificates from one CA let two nodes authenticate each other over TLS 1.3', async () => {
    const authority = await makeAuthority({ cluster: 'shop' })
    const [one, two] = [await issueCertificate(authority, 'node-1'), await issueCertificate(authority, 'node-2')]
    expect(await shakeHands(authority, one, two)).toEqual({ client: 'CN=node-1', server: 'TLSv1.3 CN=node-2' })
    const names = new X509Certificate(one.cert).subjectAltName
    expect(names?.split(', ').slice(0, 4)).toEqual([
      'URI:raft://shop/node-1',
      'DNS:node-1',
      'DNS:localhost',
      'IP Address:127.0.0.1',
    ])
  })

  it('the TLS handshake fails with an expired certificate or one from another CA', async () => {
    const [authority, stranger] = [await makeAuthority(), await makeAuthority()]
    const node = await issueCertificate(authority, 'node-1')
    const past = { notBefore: new Date(Date.now() - 2 * DAY_MS), notAfter: new Date(Date.now() - DAY_MS) }
    const expired = await issueCertificate(authority, 'node-2', past)
    const foreign = await issueCertificate(stranger, 'node-2')
    expect(await shakeHands(authority, expired, node)).toMatchObject({ client: 'certificate has expired' })
    expect((await shakeHands(authority, foreign, node)).client).toMatch(/certificate/)
  })
})

describe('helios-certs', () => {
  let directory: string
  const read = (name: string) => readFileSync(join(directory, name), 'utf8')
  const run = async (...args: readonly string[]) => {
    const order = resolveOptions(['--out', directory, ...args])
    if (order === 'help') throw new Error('asked for help')
    return (await fillDirectory(order)).map(({ name, what }) => `${name} ${what}`)
  }
  beforeEach(() => {
    directory = join(tempDirectory('helios-certs-'), 'certs')
  })

  it("helios-certs creates a CA and each node's key and certificate with owner-only permissions", async () => {
    expect(await run('--nodes', 'node-1,node-2')).toEqual(['ca made', 'node-1 made', 'node-2 made'])
    const modes = ['.', 'ca.crt', 'ca.key', 'node-1.crt', 'node-1.key', 'node-2.key'].map(
      (name) => statSync(join(directory, name)).mode & 0o777,
    )
    expect(modes).toEqual([0o700, 0o600, 0o600, 0o600, 0o600, 0o600])
  })

  it('helios-certs adds nodes and renews certificates with the existing CA, and keeps keys unless --new-keys is set', async () => {
    await run('--nodes', 'node-1', '--hosts', 'db.example.com,10.0.0.1', '--cluster', 'shop')
    const [authority, key, cert] = [read('ca.crt'), read('node-1.key'), read('node-1.crt')]
    expect(await run('--nodes', 'node-2')).toEqual(['ca kept', 'node-2 made'])
    expect(read('node-1.crt')).toBe(cert)
    expect(await run()).toEqual(['ca kept', 'node-1 renewed', 'node-2 renewed'])
    expect([read('ca.crt'), read('node-1.key')]).toEqual([authority, key])
    const [former, renewed] = [new X509Certificate(cert), new X509Certificate(read('node-1.crt'))]
    expect(renewed.serialNumber).not.toBe(former.serialNumber)
    expect(renewed.subjectAltName).toBe(former.subjectAltName)
    expect(renewed.subjectAltName).toContain('DNS:db.example.com')
    await run('--nodes', 'node-1', '--new-keys')
    expect(read('node-1.key')).not.toBe(key)
  })

  it("helios-certs refuses to use one node's id as a host name in another node's certificate", async () => {
    await expect(run('--nodes', 'node-1,node-2', '--hosts', 'node-2')).rejects.toThrow('node-2 is a node')
    await run('--nodes', 'node-1', '--hosts', 'node-2')
    await expect(run('--nodes', 'node-2')).rejects.toThrow("can't be a host of node-1")
  })

  it('helios-certs refuses a CA that belongs to another cluster or whose key is missing', async () => {
    await run('--nodes', 'node-1', '--cluster', 'shop')
    await expect(run('--nodes', 'node-2', '--cluster', 'bank')).rejects.toThrow('is for cluster shop')
    rmSync(join(directory, 'ca.key'))
    await expect(run('--nodes', 'node-2')).rejects.toThrow('ca.key is missing')
  })

  it.each([
    [['--nodes', '../node'], `"../node" can't be the id of a node`],
    [['--nodes', 'ca'], `a node called ca can't`],
    [['--nodes', 'a', '--hosts', 'b:80'], '"b:80" is not a host'],
    [['--nodes', 'a', '--days', '0'], '--days is "0"'],
    [['--nodes', 'a', '--cluster', 'a/b'], '--cluster is "a/b"'],
    [['--node', 'a'], "Unknown option '--node'"],
    [[], '--nodes is needed'],
  ])('helios-certs rejects the arguments %j', async (args, message) => {
    await expect(run(...args)).rejects.toThrow(message)
  })
})
