// Changing the credentials of a running TcpTransport, through files or updateCredentials. Only revoked credentials
// cause a disconnect.
import { execFileSync } from 'node:child_process'
import { closeSync, openSync } from 'node:fs'
import { rename, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { X509Certificate } from 'node:crypto'
import { type TcpCredentials, TcpTransport, type TcpTransportOptions } from 'helios-raft/tcp'
import { afterEach, describe, expect, it, vi } from 'vitest'
import { has } from '../../support/facilities.js'
import { tempDirectory } from '../../support/temp-directory.js'
import { makeAuthority, tlsFor } from './certificates.js'
import { control, Member, RawServer, until } from './support.js'

const authority = await makeAuthority({ cluster: 'c' })
const other = await makeAuthority({ cluster: 'c' })
const A = await tlsFor('a', authority)
const B = await tlsFor('b', authority)
const C = await tlsFor('c', authority)
const NEW_A = await tlsFor('a', authority)
const A_OF_OTHER = await tlsFor('a', other)
const SECRET = 'a secret of more than sixteen characters'
const NEWER = 'another one, no shorter than the first'

const cleanups: (() => unknown)[] = []
afterEach(async () => {
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup()
})

function started(id: string, options: Partial<TcpTransportOptions>): Promise<Member> {
  return Member.start(id, options, cleanups)
}

let sent = 0
/** Resolves when `to` has received it. */
async function send(from: Member, to: Member): Promise<void> {
  const number = (sent += 1)
  from.send(to, control(number))
  await until(() => to.received.includes(`${from.id} readIndexRequest ${number}`), `${to.id} has heard ${from.id}`)
}

describe('TcpTransport credential updates', () => {
  it.each<[string, TcpCredentials, TcpCredentials, readonly string[]]>([
    [
      'connections whose certificate was revoked',
      { tls: A, secret: SECRET },
      { tls: { ...A, revoked: [new X509Certificate(B.cert).fingerprint256] }, secret: SECRET },
      ['b'],
    ],
    [
      'connections whose CA is no longer trusted',
      { tls: A, secret: SECRET },
      { tls: A_OF_OTHER, secret: SECRET },
      ['b', 'c'],
    ],
    ['connections whose secret was removed', { tls: A, secret: SECRET }, { tls: A, secret: NEWER }, ['d']],
    [
      'plaintext connections once they are no longer allowed',
      { tls: A, secret: SECRET, insecure: true },
      { tls: A, secret: SECRET },
      ['e'],
    ],
    [
      'no connection that the new credentials still allow',
      { tls: A, secret: SECRET },
      { tls: NEW_A, secret: [NEWER, SECRET] },
      [],
    ],
  ])(
    "changing a running TcpTransport's credentials with updateCredentials closes %s",
    async (_, before, after, lost) => {
      const a = await started('a', before)
      const peers = [
        await started('b', { tls: B }),
        await started('c', { tls: C }),
        await started('d', { secret: SECRET }),
      ]
      if (before.insecure === true) peers.push(await started('e', {}))
      for (const peer of peers) await send(peer, a)
      await a.transport.updateCredentials(after)
      await until(
        () => peers.every(({ id, statuses }) => statuses.includes('a closed') === lost.includes(id)),
        'they are lost',
      )
      // The other connections are unaffected: any close would have been reported by now, as those in `lost` were.
      for (const peer of peers.filter(({ id }) => !lost.includes(id))) await send(a, peer)
      expect(peers.map(({ statuses }) => statuses)).toEqual(
        peers.map(({ id }) => (lost.includes(id) ? ['a up', 'a closed'] : ['a up'])),
      )
    },
  )

  it('updateCredentials rejects invalid credentials with a reason, and keeps existing connections', async () => {
    const a = await started('a', { tls: A })
    const b = await started('b', { tls: B })
    await send(b, a)
    const [yesterday, soon] = [-1, 1].map((days) => new Date(Date.now() + days * 86_400_000))
    const ended = await tlsFor('a', authority, { notBefore: new Date(0), notAfter: yesterday })
    const wrong: [TcpCredentials, RegExp][] = [
      [{ tls: ended }, /tls\.cert expired on .*other nodes would refuse it now/],
      [{ tls: await tlsFor('a', authority, { notBefore: soon }) }, /tls\.cert is not valid before .*set the clock/],
      [{ tls: { ...A, key: B.key } }, /tls\.key does not match tls\.cert/],
      [{ tls: B }, /tls\.cert is not for 'a'/],
      [{ tls: { ...A, ca: 'nothing' } }, /tls\.ca holds no certificate/],
      [{ tls: { ...A, key: { file: '/no/such/file' } } }, /tls\.key names a file that can't be read: .*ENOENT/],
      [{ secret: 'short' }, /fewer than 16 characters/],
    ]
    for (const [credentials, reason] of wrong) {
      await expect(a.transport.updateCredentials(credentials)).rejects.toThrow(reason)
    }
    await send(a, b)
    expect([a.statuses, b.statuses]).toEqual([['b up'], ['a up']])
  })

  it.runIf(has('mkfifo'))('credential files that hang on open block only one thread of the thread pool', async () => {
    const folder = tempDirectory('helios-credentials-')
    const pipes = ['key', 'cert', 'ca', 'secret'].map((name) => join(folder, name))
    // The FIFOs have no writer, so opening one blocks.
    execFileSync('mkfifo', pipes)
    const [key, cert, ca, secret] = pipes.map((file) => ({ file }))
    const transport = new TcpTransport({ listen: '127.0.0.1:0', tls: { key: key!, cert: cert!, ca: ca! }, secret })
    const listening = transport.listen().catch(String)
    // Opening for both reading and writing never blocks.
    const release = (): void => pipes.map((pipe) => openSync(pipe, 'r+')).forEach(closeSync)
    cleanups.push(release)
    await writeFile(join(folder, 'other'), 'written meanwhile')
    // Keep them open, because on a busy machine the transport's thread may not have reached its `open` yet.
    const writers = pipes.map((pipe) => openSync(pipe, 'r+'))
    expect(await listening.finally(() => writers.forEach(closeSync))).toMatch(/not a regular file/)
  })

  it.runIf(has('mkfifo'))('updateCredentials succeeds while a read of the old credential files hangs', async () => {
    const folder = tempDirectory('helios-credentials-')
    const file = join(folder, 'key')
    const pipe = join(folder, 'pipe')
    await writeFile(file, A.key)
    vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] })
    cleanups.push(() => vi.useRealTimers())
    const a = await started('a', { tls: { ...A, key: { file } } })
    execFileSync('mkfifo', [pipe])
    await rename(pipe, file)
    cleanups.push(() => closeSync(openSync(file, 'r+')))
    vi.advanceTimersByTime(1000)
    await a.transport.updateCredentials({ tls: NEW_A })
    const b = await started('b', { tls: B })
    await send(b, a)
  })

  it('a connection attempt in progress does not fall back to the shared secret after updateCredentials has removed that secret', async () => {
    const a = await started('a', { tls: A, secret: SECRET })
    const silent = await RawServer.listen()
    cleanups.push(() => silent.close())
    const answer = a.transport.answersAt('b', silent.address)
    await until(() => (silent.accepted[0]?.received.length ?? 0) > 0, 'a asks by certificate')
    await a.transport.updateCredentials({ tls: A })
    silent.accepted[0]!.socket.destroy()
    expect(await answer).toBe(false)
    expect(silent.accepted.length).toBe(1)
  })

  it('changed credential files are reloaded; a half-written set is ignored, with one warning', {
    timeout: 180_000,
  }, async () => {
    const folder = tempDirectory('helios-credentials-')
    const write = (pems: Partial<typeof A>): Promise<unknown> =>
      Promise.all(Object.entries(pems).map(([name, pem]) => writeFile(join(folder, name), pem)))
    const fileOf = (name: string): { file: string } => ({ file: join(folder, name) })
    await write(A)
    const a = await started('a', { tls: { key: fileOf('key'), cert: fileOf('cert'), ca: fileOf('ca') } })
    const b = await started('b', { tls: { ...B, ca: B.ca + other.cert } })
    await send(b, a)
    await write({ cert: A_OF_OTHER.cert })
    await until(() => a.warnings.length > 0, 'it is told')
    expect(a.warnings).toEqual([
      expect.stringMatching(/were rejected, and the old ones stay in use: .* tls\.key does not match/),
    ])
    expect(a.transport.counters.failedReloads).toBe(1)
    await write({ key: A_OF_OTHER.key, ca: A.ca + other.cert })
    // The certificate of c comes from the new CA, and c trusts no other.
    const c = await started('c', { tls: await tlsFor('c', other) })
    await until(() => {
      c.send(a, control(0))
      return a.received.includes('c readIndexRequest 0')
    }, 'a shows the new certificate')
    await send(a, b)
    expect([b.statuses, a.warnings.length]).toEqual([['a up'], 1])
  })
})
