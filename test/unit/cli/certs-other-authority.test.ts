// `helios-raft certs` in a directory whose authority was made by another tool. OpenSSL makes and verifies them.
import { execFileSync } from 'node:child_process'
import { X509Certificate } from 'node:crypto'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { beforeEach, expect, it } from 'vitest'
import { problemOfName } from '../../../src/transports/tcp/security/certificate-ids.js'
import { has } from '../../support/facilities.js'
import { tempDirectory } from '../../support/temp-directory.js'
import { helios } from './helios.js'

const CA = ['basicConstraints=critical,CA:TRUE', 'keyUsage=critical,keyCertSign']

let directory: string

beforeEach(() => {
  directory = tempDirectory()
})

const openssl = (...args: readonly string[]) => execFileSync('openssl', args, { cwd: directory, stdio: 'pipe' })
const certs = (...args: readonly string[]) => helios('certs', '--out', directory, ...args)
const certificateOf = (node: string) => new X509Certificate(readFileSync(join(directory, `${node}.crt`)))

function makeAuthority(subject: string, extensions: readonly string[]): void {
  writeFileSync(join(directory, 'ca.cnf'), ['[req]', 'distinguished_name=req', '[ca]', ...extensions].join('\n'))
  const flags = '-x509 -config ca.cnf -extensions ca -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 3650'
  openssl('req', ...flags.split(' '), '-keyout', 'ca.key', '-out', 'ca.crt', '-subj', subject)
}

it.runIf(has('openssl')).each([
  ['a SHA-1 hash', 'hash'],
  ['another value, as in Go', '0102030405060708090a0b0c0d0e0f1011121314'],
  ['absent', 'none'],
])(
  'OpenSSL accepts a certificate from an authority whose key identifier is %s',
  { tags: 'slow' },
  async (_, identifier) => {
    makeAuthority('/CN=Root', [...CA, `subjectKeyIdentifier=${identifier}`])
    expect(await certs('--nodes', 'a')).toMatchObject({ code: 0, stderr: '' })
    expect(String(openssl('verify', '-CAfile', 'ca.crt', 'a.crt'))).toContain('a.crt: OK')
  },
)

it.runIf(has('openssl'))("the organization of another tool's authority doesn't become the cluster id", async () => {
  makeAuthority('/O=Acme/CN=Root', CA)
  await certs('--nodes', 'a')
  expect(problemOfName(certificateOf('a'), { nodeId: 'a', clusterId: 'shop' })).toBeNull()
})

it.runIf(has('openssl')).each(['Acme', 'shop'])(
  "--cluster %s under another tool's authority also holds after a renewal",
  async (cluster) => {
    makeAuthority('/O=Acme/CN=Root', CA)
    await certs('--nodes', 'a', '--cluster', cluster)
    expect(await certs()).toMatchObject({ code: 0 })
    expect(certificateOf('a').subjectAltName).toContain(`URI:raft://${cluster}/a`)
  },
)

it.runIf(has('openssl')).each([
  ['is no authority', ['basicConstraints=CA:FALSE']],
  ['may not sign certificates', ['basicConstraints=CA:TRUE', 'keyUsage=digitalSignature']],
])('helios-raft certs writes nothing if ca.crt %s', async (_, extensions) => {
  makeAuthority('/CN=Root', extensions)
  expect(await certs('--nodes', 'a')).toMatchObject({ code: 2, stderr: expect.stringContaining('may not issue') })
  expect(existsSync(join(directory, 'a.key'))).toBe(false)
})

it.runIf(has('openssl'))('helios-raft certs warns if the authority has name constraints', async () => {
  makeAuthority('/CN=Root', [...CA, 'nameConstraints=permitted;DNS:example.com'])
  expect((await certs('--nodes', 'a')).stderr).toContain('openssl verify')
})
