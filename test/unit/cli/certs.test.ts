import { createPrivateKey, X509Certificate } from 'node:crypto'
import { once } from 'node:events'
import {
  chmodSync,
  chownSync,
  readFileSync,
  renameSync,
  unlinkSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { connect, createServer, type TLSSocket } from 'node:tls'
import { beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest'
import { issueCertificate, type KeyAndCertificate, makeAuthority } from '../../../src/cli/certs/certificates.js'
import { has } from '../../support/facilities.js'
import { tempDirectory } from '../../support/temp-directory.js'
import { helios } from './helios.js'

vi.mock('node:fs', { spy: true })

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

function withOtherIssuer(certificate: string): string {
  const der = new X509Certificate(certificate).raw.toString('latin1').replace('helios-raft', 'some public')
  return new X509Certificate(Buffer.from(der, 'latin1')).toString()
}

describe('test certificates', () => {
  it('certificates from one CA let two nodes authenticate each other over TLS 1.3', { tags: 'slow' }, async () => {
    const authority = await makeAuthority({ cluster: 'shop' })
    const one = await issueCertificate(authority, 'node-1')
    const two = await issueCertificate(authority, 'node-2')
    expect(await shakeHands(authority, one, two)).toEqual({ client: 'CN=node-1', server: 'TLSv1.3 CN=node-2' })
    const names = new X509Certificate(one.cert).subjectAltName
    expect(names?.split(', ').slice(0, 4)).toEqual([
      'URI:raft://shop/node-1',
      'DNS:node-1',
      'DNS:localhost',
      'IP Address:127.0.0.1',
    ])
  })

  it('a certificate that expires after 2049, when its time format changes, keeps its date', async () => {
    const notAfter = new Date('2051-02-03T04:05:06Z')
    expect(new Date(new X509Certificate((await makeAuthority({ notAfter })).cert).validTo)).toEqual(notAfter)
  })

  it('the TLS handshake fails with an expired certificate or one from another CA', { tags: 'slow' }, async () => {
    const authority = await makeAuthority()
    const stranger = await makeAuthority()
    const node = await issueCertificate(authority, 'node-1')
    const past = { notBefore: new Date(Date.now() - 2 * DAY_MS), notAfter: new Date(Date.now() - DAY_MS) }
    const expired = await issueCertificate(authority, 'node-2', past)
    const foreign = await issueCertificate(stranger, 'node-2')
    expect(await shakeHands(authority, expired, node)).toMatchObject({ client: 'certificate has expired' })
    expect((await shakeHands(authority, foreign, node)).client).toMatch(/certificate/)
  })
})

describe('helios-raft certs', () => {
  let directory: string
  const read = (name: string) => readFileSync(join(directory, name), 'utf8')
  const modeOf = (name: string) => statSync(join(directory, name)).mode & 0o777
  const run = async (...args: readonly string[]) => {
    const { code, stdout, stderr } = await helios('certs', '--json', '--out', directory, ...args)
    if (code !== 0) throw new Error(`exit ${code}: ${stderr}`)
    const { certificates } = JSON.parse(stdout) as { certificates: { name: string; what: string }[] }
    return certificates.map(({ name, what }) => `${name} ${what}`)
  }
  beforeEach(() => {
    directory = join(tempDirectory(), 'certs')
  })

  it.runIf(has('unixModes'))(
    "helios-raft certs creates a CA and each node's key and certificate with owner-only permissions",
    async () => {
      expect(await run('--nodes', 'node-1,node-2')).toEqual(['ca made', 'node-1 made', 'node-2 made'])
      const modes = ['.', 'ca.crt', 'ca.key', 'node-1.crt', 'node-1.key', 'node-2.key'].map(modeOf)
      expect(modes).toEqual([0o700, 0o600, 0o600, 0o600, 0o600, 0o600])
    },
  )

  it('helios-raft certs adds nodes and renews certificates with the existing CA, and keeps keys unless --new-keys is set', {
    tags: 'slow',
  }, async () => {
    await run(
      '--nodes',
      'node-1',
      '--hosts',
      'db.example.com,10.0.0.1,fd00::a:1,::ffff:1.2.3.4,1:2:3:4:5:6:7:8',
      '--cluster',
      'shop',
    )
    const authority = read('ca.crt')
    const key = read('node-1.key')
    const cert = read('node-1.crt')
    expect(await run('--nodes', 'node-2')).toEqual(['ca kept', 'node-2 made'])
    expect(read('node-1.crt')).toBe(cert)
    expect(await run()).toEqual(['ca kept', 'node-1 renewed', 'node-2 renewed'])
    expect([read('ca.crt'), read('node-1.key')]).toEqual([authority, key])
    const former = new X509Certificate(cert)
    const renewed = new X509Certificate(read('node-1.crt'))
    expect(renewed.serialNumber).not.toBe(former.serialNumber)
    expect(renewed.subjectAltName).toBe(former.subjectAltName)
    expect(renewed.subjectAltName).toContain('DNS:db.example.com')
    for (const address of ['10.0.0.1', '::1', 'fd00::a:1', '::ffff:1.2.3.4', '1:2:3:4:5:6:7:8']) {
      expect(renewed.checkIP(address)).toBe(address)
    }
    await run('--nodes', 'node-1', '--new-keys')
    expect(read('node-1.key')).not.toBe(key)
  })

  it('helios-raft certs --new-keys keeps every previous key, and all keys are owner-only despite a readable leftover file', async () => {
    await run('--nodes', 'a')
    const keys: string[] = []
    for (let round = 0; round < 2; round++) {
      keys.push(read('a.key'))
      writeFileSync(join(directory, 'a.key.new'), '', { mode: 0o644 })
      await run('--new-keys')
    }
    expect([read('a.key.old-1'), read('a.key.old-2')]).toEqual(keys)
    if (has('unixModes')) expect(['a.key', 'a.key.old-1'].map(modeOf)).toEqual([0o600, 0o600])
  })

  it("renewal leaves a CA bundle, a copy and another issuer's certificate as they are, and refuses to replace them", async () => {
    await run('--nodes', 'a')
    const stranger = await makeAuthority()
    const others = {
      'both.crt': stranger.cert + read('ca.crt'),
      'copy.crt': read('a.crt'),
      'empty.crt': '',
      'ca.crt': stranger.cert + read('ca.crt'),
      'www.crt': withOtherIssuer((await issueCertificate(stranger, 'www')).cert),
    }
    for (const [name, text] of Object.entries(others)) writeFileSync(join(directory, name), text)
    if (has('symlinks')) symlinkSync('missing', join(directory, 'dangling.crt'))
    expect(await run()).toEqual(['ca kept', 'a renewed'])
    expect((await helios('certs', '--out', directory)).stderr).toMatch(/www\.crt is not .* left as it is/)
    await expect(run('--nodes', 'www')).rejects.toThrow('move it and its key aside')
    for (const [name, text] of Object.entries(others)) expect(read(name)).toBe(text)
  })

  it.runIf(has('unixModes') && has('symlinks'))(
    'renewal keeps the mode of a certificate, and writes through a symbolic link',
    async () => {
      await run('--nodes', 'a')
      const former = read('a.crt')
      const target = join(directory, 'target')
      renameSync(join(directory, 'a.crt'), target)
      symlinkSync(target, join(directory, 'a.crt'))
      chmodSync(target, 0o644)
      await run()
      expect(read('target')).not.toBe(former)
      expect(modeOf('target')).toBe(0o644)
    },
  )

  it("renewal completes with a warning if it can't keep a file's owner", async () => {
    await run('--nodes', 'a')
    chmodSync(join(directory, 'a.key'), 0o640)
    vi.mocked(chownSync).mockImplementation(() => {
      throw new Error('EPERM')
    })
    onTestFinished(() => void vi.mocked(chownSync).mockRestore())
    const stderr = expect.stringMatching(/only you can read the new .*a\.key[^]*a\.crt/)
    expect(await helios('certs', '--out', directory, '--new-keys')).toMatchObject({ code: 0, stderr })
    expect(new X509Certificate(read('a.crt')).checkPrivateKey(createPrivateKey(read('a.key')))).toBe(true)
    if (has('unixModes')) expect(modeOf('a.key')).toBe(0o600)
  })

  it('helios-raft certs warns if the CA expires before the requested date, and names a key that it cannot read', async () => {
    expect((await helios('certs', '--out', directory, '--nodes=a')).stderr).toBe('')
    expect((await helios('certs', '--out', directory, '--days=4000')).stderr).toContain('the authority expires')
    writeFileSync(join(directory, 'a.key'), '')
    await expect(run()).rejects.toThrow('a.key is not an unencrypted PEM key')
  })

  it.each(['ca.crt', 'ca.key', 'a.key'])('renewal refuses a %s in UTF-16, with how to save it', async (name) => {
    await run('--nodes', 'a')
    writeFileSync(join(directory, name), Buffer.from(`\uFEFF${read(name)}`, 'utf16le'))
    await expect(run()).rejects.toThrow(new RegExp(`${name} is not PEM in UTF-8.* save it as UTF-8`))
  })

  it("helios-raft certs refuses to use one node's id as a host name in another node's certificate", async () => {
    await expect(run('--nodes', 'node-1,node-2', '--hosts', 'node-2')).rejects.toThrow('node-2 is a node')
    await run('--nodes', 'node-1', '--hosts', 'node-2')
    await expect(run('--nodes', 'node-2')).rejects.toThrow("can't be a host of node-1")
  })

  it('helios-raft certs refuses a CA that belongs to another cluster or whose key is missing', async () => {
    await run('--nodes', 'node-1', '--cluster', 'shop')
    await expect(run('--nodes', 'node-2', '--cluster', 'bank')).rejects.toThrow('is for cluster shop')
    unlinkSync(join(directory, 'ca.key'))
    await expect(run('--nodes', 'node-2')).rejects.toThrow('ca.key is missing')
  })

  it.each([
    [['--nodes', '../node'], `"../node" can't be the id of a node`],
    [['--nodes', 'CA'], `a node called CA can't`],
    [['--nodes', 'a', '--hosts', 'b:80'], '"b:80" is not a host'],
    [['--nodes', 'a', '--days', '0'], '--days is "0"'],
    [['--nodes', 'a', '--cluster', 'a/b'], '--cluster is "a/b"'],
    [['--node', 'a'], "Unknown option '--node'"],
    [[], '--nodes is needed'],
  ])('helios-raft certs rejects the arguments %j', async (args, message) => {
    await expect(run(...args)).rejects.toThrow(message)
  })
})
