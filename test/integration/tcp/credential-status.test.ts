// What a TcpTransport reports about its certificate, and about credentials that are refused.
import { appendFileSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { TcpTransportOptions } from 'helios-raft/tcp'
import { afterEach, describe, expect, it } from 'vitest'
import { has } from '../../support/facilities.js'
import { makeIntermediateAuthority } from '../../support/intermediate-authority.js'
import { poll } from '../../support/poll.mjs'
import { tempDirectory } from '../../support/temp-directory.js'
import { helios } from '../../unit/cli/helios.js'
import { makeAuthority, tlsFor } from './certificates.js'
import { control, Member, until } from './support.js'

const DAY_MS = 86_400_000
const SECRET = 'a secret of more than sixteen characters'
const authority = await makeAuthority({ cluster: 'c' })
const A = await tlsFor('a', authority)
const B = await tlsFor('b', authority)
const FOREIGN = await tlsFor('b', await makeAuthority({ cluster: 'c' }))

type Options = Partial<TcpTransportOptions>

const cleanups: (() => unknown)[] = []
afterEach(async () => {
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup()
})

const started = (id: string, options: Options) => Member.start(id, options, cleanups)

/** Sends to `to` until `from` reports a refusal. */
function refusalsOf(from: Member, to: Member) {
  return poll(() => {
    from.send(to, control(1))
    const { refusals } = from.transport.credentialStatus()
    return refusals.length > 0 && refusals
  })
}

it.each<[string, Options, Options, Options, string]>([
  ['secret', { secret: SECRET }, { secret: `not ${SECRET}` }, { secret: SECRET }, 'it refused our secret'],
  ['authority', { tls: A }, { tls: FOREIGN }, { tls: B }, 'is not in tls.ca'],
])(
  'a transport lists a peer with another %s until it connects, and the peer lists no unauthenticated client',
  { tags: 'slow' },
  async (_, own, wrong, right, reason) => {
    const a = await started('a', own)
    const b = await started('b', wrong)
    expect(await refusalsOf(a, b)).toEqual([{ peer: 'b', address: b.address, reason: expect.stringContaining(reason) }])
    expect(b.transport.credentialStatus().refusals).toEqual([])

    await b.transport.updateCredentials(right)
    b.send(a, control(2))
    await until(() => a.received.length > 0, 'a has heard b')
    expect(a.transport.credentialStatus().refusals).toEqual([])
  },
)

it.each([
  [365, 14],
  [10, 1],
])('a certificate for %d days is due for renewal %d days before it expires', async (days, aheadDays) => {
  const fromMs = 1_000 * Math.floor(Date.now() / 1_000)
  const expiresAtMs = fromMs + days * DAY_MS
  const tls = await tlsFor('a', authority, { notBefore: new Date(fromMs), notAfter: new Date(expiresAtMs) })
  const { transport } = await started('a', { tls })
  expect(transport.credentialStatus().certificate).toEqual({ expiresAtMs, renewAtMs: expiresAtMs - aheadDays * DAY_MS })
})

describe.runIf(has('openssl'))('an intermediate authority', () => {
  it('certs, a starting node and a refused handshake all name the missing root, and adding it connects the nodes', {
    tags: 'slow',
  }, async () => {
    const directory = tempDirectory()
    makeIntermediateAuthority(directory)
    const fileOf = (name: string) => ({ file: join(directory, name) })
    const tlsOf = (id: string) => ({ key: fileOf(`${id}.key`), cert: fileOf(`${id}.crt`), ca: fileOf('ca.crt') })
    const certs = () => helios('certs', '--out', directory, '--nodes', 'a,b')
    expect(await certs()).toMatchObject({ code: 0, stderr: expect.stringContaining('append the root') })
    const a = await started('a', { tls: tlsOf('a') })
    const b = await started('b', { tls: tlsOf('b') })
    const noRoot = expect.stringContaining('whose root is not in tls.ca')
    expect(a.warnings).toEqual([noRoot])
    expect(await refusalsOf(a, b)).toMatchObject([{ reason: noRoot }])

    appendFileSync(fileOf('ca.crt').file, readFileSync(fileOf('root.crt').file))
    expect(await certs()).toMatchObject({ code: 0, stderr: '' })
    await poll(() => a.transport.answersAt('b', b.address))
    expect((await started('b', { tls: tlsOf('b') })).warnings).toEqual([])
  })
})
