// Secrets and certificates in the encodings that shells and editors write: UTF-8 works, and the rest is refused.
import { X509Certificate } from 'node:crypto'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { type TcpCredentials, TcpTransport } from 'helios-raft/tcp'
import { afterEach, expect, it } from 'vitest'
import { HOW_TO_SAVE, OTHER_ENCODINGS } from '../../support/encodings.js'
import { tempDirectory } from '../../support/temp-directory.js'
import { makeAuthority, tlsFor } from './certificates.js'
import { control, Member, until } from './support.js'

const SECRET = 'a secret of more than sixteen characters'

const cleanups: (() => unknown)[] = []
afterEach(async () => {
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup()
})

async function fileWith(bytes: Uint8Array): Promise<{ file: string }> {
  const folder = tempDirectory('helios-encodings-')
  await writeFile(join(folder, 'text'), bytes)
  return { file: join(folder, 'text') }
}

/** `a` dials `b`, which answers. */
async function expectToTalk(ofA: TcpCredentials, ofB: TcpCredentials): Promise<void> {
  const a = await Member.start('a', ofA, cleanups)
  const b = await Member.start('b', ofB, cleanups)
  a.send(b, control(1))
  await until(() => b.received.length === 1, 'b has heard a')
  b.send(a, control(2))
  await until(() => a.received.length === 1, 'a has heard b')
}

async function refusalOf(credentials: TcpCredentials): Promise<string> {
  const transport = new TcpTransport({ listen: '127.0.0.1:0', ...credentials })
  cleanups.push(() => transport.stop())
  const error: unknown = await transport.listen().catch((thrown: unknown) => thrown)
  expect(error).toMatchObject({ code: 'RAFT_INVALID_OPTION' })
  return (error as Error).message
}

const withMarkAndCrlf = (text: string): Buffer => Buffer.from(`\uFEFF${text}\n`.replaceAll('\n', '\r\n'))

it('a secret that a program has read from a UTF-16 file is refused with the advice to save it as UTF-8', async () => {
  const secret = Buffer.from(`\uFEFF${'a'.repeat(32)}\r\n`, 'utf16le').toString('utf8')
  expect(await refusalOf({ secret })).toContain('save it as UTF-8')
})

it('a secret file with a byte order mark and CRLF matches the same secret given as a string', {
  tags: 'slow',
}, async () => {
  const secret = `${SECRET}, für alle`
  await expectToTalk({ secret: await fileWith(withMarkAndCrlf(secret)) }, { secret })
})

it('certificates and keys can have a byte order mark and CRLF', async () => {
  const authority = await makeAuthority({ cluster: 'c' })
  const { key, cert, ca } = await tlsFor('a', authority)
  const tls = { key: await fileWith(withMarkAndCrlf(key)), cert: withMarkAndCrlf(cert), ca: withMarkAndCrlf(ca) }
  await expectToTalk({ tls }, { tls: await tlsFor('b', authority) })
})

it.each(OTHER_ENCODINGS)('a secret in %s is refused with how to save it, and is not shown', async (_, save) => {
  const secret = await fileWith(save(SECRET))
  const refusal = await refusalOf({ secret })
  expect(refusal).toContain(`secret names the file '${secret.file}', which is not UTF-8 text`)
  expect(refusal).toMatch(HOW_TO_SAVE)
  expect(refusal).not.toContain('sixteen')
  expect(await refusalOf({ secret: save(SECRET) })).toContain('secret is not UTF-8 text')
})

it.each(OTHER_ENCODINGS)('a key, certificate or authority in %s is refused with how to save it', async (_, save) => {
  const tls = await tlsFor('a', await makeAuthority())
  for (const name of ['key', 'cert', 'ca'] as const) {
    const source = await fileWith(save(tls[name]))
    const refusal = await refusalOf({ tls: { ...tls, [name]: source } })
    expect(refusal).toContain(`tls.${name} names the file '${source.file}'`)
    expect(refusal).toMatch(HOW_TO_SAVE)
  }
})

it('a secret of raw bytes is refused with the advice to rotate it', async () => {
  const secret = await fileWith(Buffer.from('9f3ac1e27b44d8905cf1a6b3e8027dc4551eaf68', 'hex'))
  expect(await refusalOf({ secret })).toMatch(/raw random bytes.* rotate/)
})

it('a certificate in DER is refused with how to convert it', async () => {
  const tls = await tlsFor('a', await makeAuthority())
  const cert = await fileWith(new X509Certificate(tls.cert).raw)
  expect(await refusalOf({ tls: { ...tls, cert } })).toMatch(/is not PEM.* 'openssl x509 -inform der/)
})

it('a node whose secret file is saved as UTF-16 while it runs keeps its secret, and warns', {
  tags: 'slow',
}, async () => {
  const secret = await fileWith(Buffer.from(SECRET))
  const a = await Member.start('a', { secret }, cleanups)
  await writeFile(secret.file, Buffer.from(SECRET, 'utf16le'))
  await until(() => a.warnings.length > 0, 'a has warned')
  expect(a.warnings).toEqual([expect.stringMatching(/the old ones stay in use: .* is not UTF-8 text/)])
  const b = await Member.start('b', { secret: SECRET }, cleanups)
  b.send(a, control(1))
  await until(() => a.received.length === 1, 'a has heard b')
})
