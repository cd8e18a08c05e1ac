// What a running `openCluster` process logs about its certificates, over TCP and with real files.
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { connect } from 'node:net'
import { join } from 'node:path'
import { openCluster } from 'helios-raft/cluster'
import { expect, it, onTestFinished } from 'vitest'
import { DAY_MS, issueCertificate, makeAuthority } from '../../../../src/cli/certs/certificates.js'
import { isAboutCredentials } from '../../../../src/base/values.js'
import { freeAddresses } from '../../../support/free-addresses.js'
import { tempDirectory } from '../../../support/temp-directory.js'

it('a running process warns of a peer without TLS, a certificate that expires soon, and a failed reload', async () => {
  const directory = tempDirectory()
  const [address = ''] = await freeAddresses(1)
  const authority = await makeAuthority()
  const { key, cert } = await issueCertificate(authority, 'a')
  const file = join(directory, 'a.crt')
  writeFileSync(file, cert)
  let warnings = ''
  const logger = { debug() {}, info() {}, warn: (_: object, text: string) => void (warnings += text), error() {} }
  const tls = { key, cert: { file }, ca: authority.cert }
  const cluster = await openCluster({ id: 'a', members: { a: address }, directory, tls, node: { logger } })
  onTestFinished(() => cluster.close())
  const logged = (pattern: RegExp) => expect.poll(() => warnings, { timeout: 20_000 }).toMatch(pattern)

  const socket = connect(Number(address.split(':')[1]), '127.0.0.1')
  await once(socket.end('hello').resume(), 'close')
  await logged(/does not use TLS/)

  const validity = { notBefore: new Date(Date.now() - 360 * DAY_MS), notAfter: new Date(Date.now() + 3 * DAY_MS) }
  writeFileSync(file, (await issueCertificate(authority, 'a', { key, ...validity })).cert)
  await logged(/certificate of this node expires/)

  writeFileSync(file, (await issueCertificate(authority, 'a')).cert)
  await logged(/the new credentials were rejected/)
}, 90_000)

it('a failed dial is no problem with credentials, whatever the peer is called', () => {
  expect(isAboutCredentials("the connection with 'secrets-1' at tls.internal:7000 was closed: ECONNREFUSED")).toBe(
    false,
  )
})
