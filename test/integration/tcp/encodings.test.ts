// Secrets and certificates in the encodings that shells and editors of Windows write.
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { type TcpCredentials, TcpTransport } from 'helios-raft/tcp'
import { afterEach, expect, it } from 'vitest'
import { tempDirectory } from '../../support/temp-directory.js'
import { makeAuthority, tlsFor } from './certificates.js'
import { control, Member, until } from './support.js'

const SECRET = 'a secret of more than sixteen characters'
const utf16 = (text: string): Buffer => Buffer.from(`\uFEFF${text}`, 'utf16le')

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

it.each([
  ['PowerShell-style UTF-16', utf16(`${SECRET}\r\n`)],
  ['UTF-16 without a trailing newline', utf16(SECRET)],
  ['big-endian UTF-16', utf16(`${SECRET}\r\n`).swap16()],
  ['UTF-8 with a byte order mark', Buffer.from(`\uFEFF${SECRET}\r\n`)],
])('a secret file in %s matches the same secret given as a string', async (_, bytes) => {
  await expectToTalk({ secret: await fileWith(bytes) }, { secret: SECRET })
})

it('certificates and keys can be encoded as UTF-16', async () => {
  const authority = await makeAuthority({ cluster: 'c' })
  const { key, cert, ca } = await tlsFor('a', authority)
  const tls = { key: await fileWith(utf16(key)), cert: utf16(cert), ca: utf16(ca) }
  await expectToTalk({ tls }, { tls: await tlsFor('b', authority) })
})

it('a node with a UTF-16 secret file can still connect to a node on an older release that misread the same file as UTF-8', async () => {
  await expectToTalk({ secret: utf16(SECRET).toString() }, { secret: await fileWith(utf16(SECRET)) })
})

it('listen() rejects a secret that looks like UTF-16 decoded as UTF-8', async () => {
  const transport = new TcpTransport({ listen: '127.0.0.1:0', secret: utf16(`${SECRET}\r\n`).toString() })
  await expect(transport.listen()).rejects.toThrow('secret looks like UTF-16 that was read as UTF-8')
})
