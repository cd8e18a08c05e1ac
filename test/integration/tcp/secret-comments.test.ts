// A comment or an unfilled placeholder in a secret is never a key.
import { scryptSync } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { connect } from 'node:tls'
import type { TcpTransportOptions } from 'helios-raft/tcp'
import { expect, it, onTestFinished } from 'vitest'
import { tempDirectory } from '../../support/temp-directory.js'
import { makeAuthority, tlsFor } from './certificates.js'
import { Member, until } from './support.js'

const COMMENT = '# Generated file, do not edit'
const SECRET = 'correct horse battery staple'

function fileWith(content: string): { file: string } {
  const file = join(tempDirectory(), 'keys')
  writeFileSync(file, content)
  return { file }
}

async function started(id: string, options: Partial<TcpTransportOptions>): Promise<Member> {
  const member = new Member(id, options)
  onTestFinished(() => member.transport.stop())
  await member.transport.start(member)
  return member
}

/** Whether a handshake succeeds with the key that is derived from `line`. */
function accepts({ address }: Member, line: string): Promise<boolean> {
  const bytes = scryptSync(line, 'helios-raft tcp secret 1', 48)
  const socket = connect({
    host: '127.0.0.1',
    port: Number(address.split(':')[1]),
    maxVersion: 'TLSv1.2',
    ciphers: 'ECDHE-PSK-CHACHA20-POLY1305',
    pskCallback: () => ({ psk: bytes.subarray(0, 32), identity: bytes.toString('hex', 32) }),
    checkServerIdentity: () => undefined,
  })
  onTestFinished(() => void socket.destroy())
  return new Promise((resolve) => {
    socket.once('secureConnect', () => resolve(true))
    socket.on('error', () => resolve(false))
  })
}

it.each([
  ['a byte order mark and CRLF', `\uFEFF${COMMENT}\r\n${SECRET}\r\n`],
  ['bare CRs', `${COMMENT}\r${SECRET}\r`],
  ['indentation and a short comment', `#\n  ${SECRET}\n\t${COMMENT}`],
])(
  'a node whose secret file has %s presents and accepts the secret, and refuses the comment',
  { tags: 'slow' },
  async (_, content) => {
    const a = await started('a', { secret: fileWith(content) })
    const b = await started('b', { secret: SECRET })
    expect(await a.transport.whoIsAt(b.address)).toBe('b')
    expect(a.warnings).toEqual([])
    expect(await accepts(a, SECRET)).toBe(true)
    expect(await accepts(a, COMMENT)).toBe(false)
  },
)

it('a # after a secret stays part of the key', { tags: 'slow' }, async () => {
  const a = await started('a', { secret: fileWith(`${SECRET} # since May`) })
  expect(await accepts(a, `${SECRET} # since May`)).toBe(true)
  expect(await accepts(a, SECRET)).toBe(false)
})

it.each([
  ['', 'holds no secret'],
  [`${COMMENT}\n\n`, 'has only comments'],
  ['#HIDDEN-k9Tq2xLp7vBw4Zr', 'a line that begins with # is always one'],
  [`${COMMENT}\n${SECRET}\n\${HIDDEN_CLUSTER_SECRET}`, 'an unfilled placeholder in line 3'],
  ['-----BEGIN HIDDEN KEY-----', 'the header of a PEM file in line 1'],
])('the secret file %j is refused with its path, but none of its text', async (content, problem) => {
  const secret = fileWith(content)
  const message = await started('a', { secret }).then(() => 'accepted', String)
  expect(message).toContain(problem)
  expect(message).toContain(secret.file)
  expect(message).not.toMatch(/HIDDEN|Generated|horse/)
})

it('a list of secrets may have an empty item, but none that would be skipped as a comment', {
  tags: 'slow',
}, async () => {
  expect(await accepts(await started('a', { secret: [SECRET, ''] }), SECRET)).toBe(true)
  await expect(started('a', { secret: [SECRET, '#k9Tq2xLp7vBw4Zr'] })).rejects.toThrow('has only comments')
})

it('a running node keeps its key and warns each time that its file loses the secret', { tags: 'slow' }, async () => {
  const secret = fileWith(SECRET)
  const a = await started('a', { secret })
  for (const [line, problem] of [
    [COMMENT, /the old ones stay in use: .*has only comments/],
    ['${RAFT_CLUSTER_SECRET}', /the old ones stay in use: .*placeholder in line 1/],
  ] as const) {
    writeFileSync(secret.file, line)
    await until(() => problem.test(a.warnings.join()), 'the file is refused')
    expect(await accepts(a, SECRET)).toBe(true)
    expect(await accepts(a, line)).toBe(false)
  }
})

it("the error for another node's certificate names the file", async () => {
  const tls = await tlsFor('b', await makeAuthority())
  const cert = fileWith(tls.cert)
  await expect(started('a', { tls: { ...tls, cert } })).rejects.toThrow(cert.file)
})
