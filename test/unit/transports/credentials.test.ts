// The parts of TcpTransport's credentials that need no socket.
import type { X509Certificate } from 'node:crypto'
import { describe, expect, it } from 'vitest'
import { resolveOptions } from '../../../src/transports/tcp/options.js'
import { ExpiryWarner } from '../../../src/transports/tcp/security/expiry.js'
import { ModeFallback } from '../../../src/transports/tcp/security/mode-fallback.js'
import { sharedKeysOf } from '../../../src/transports/tcp/security/shared-secrets.js'
import { TcpTransport } from '../../../src/transports/tcp/transport.js'

const FIRST = 'the first secret of these tests'
const SECOND = 'the second secret of these tests'

describe('a shared secret', () => {
  it('sharedKeysOf derives the same keys from a list of secrets and from the lines of a file', {
    tags: 'slow',
  }, async () => {
    const keys = await sharedKeysOf([FIRST, SECOND])
    expect(await sharedKeysOf([`${FIRST}\r\n\n  ${SECOND}\n`])).toEqual(keys)
    expect(await sharedKeysOf([FIRST, SECOND, FIRST])).toEqual(keys)
    expect(new Set(keys.map(({ id }) => id)).size).toBe(2)
  })

  it('the key derived from a shared secret matches a fixed test vector, so that nodes of different releases can authenticate each other', async () => {
    const [key] = await sharedKeysOf([FIRST])
    expect([key?.id, key?.key.toString('hex')]).toMatchInlineSnapshot(`
      [
        "d50e0bda76cef047744026505631516e",
        "9b12ec509c8e74c9340a5a7c7a604857a012cb93f7e066c995da41fc7b53a5dd",
      ]
    `)
  })

  it.each([[''], ['\n \n'], ['fifteen letters'], [`${FIRST}\nshort`]])(
    'the too-short shared secret %j is rejected, and the error message does not reveal it',
    async (text) => {
      const error = await sharedKeysOf([text]).catch((thrown: Error) => thrown)
      expect(error).toMatchObject({
        code: 'RAFT_INVALID_OPTION',
        message: expect.stringMatching(/openssl rand -hex 32/),
      })
      expect(String(error)).not.toMatch(/fifteen|letters|first/)
    },
  )
})

describe('certificate expiry warnings', () => {
  const certificate = (validFrom: string, validTo: string): X509Certificate =>
    ({ validFrom, validTo }) as X509Certificate
  const at = (time: string): number => Date.parse(time)

  it("a certificate's expiry is warned about once a day, starting two weeks before", () => {
    const year = certificate('Jan  1 00:00:00 2026 GMT', 'Jan  1 00:00:00 2027 GMT')
    const expiry = new ExpiryWarner()
    expect(expiry.warning(year, at('2026-12-17T23:59:59Z'))).toBeNull()
    expect(expiry.warning(year, at('2026-12-18T00:00:00Z'))).toMatch(/expires on 2027-01-01T.*give it a new one/)
    expect(expiry.warning(year, at('2026-12-18T23:59:59Z'))).toBeNull()
    expect(expiry.warning(year, at('2027-01-01T00:00:00Z'))).toMatch(/expired on 2027-01-01T/)
    expiry.reset()
    expect(expiry.warning(year, at('2027-01-01T00:00:01Z'))).toMatch(/expired/)
  })

  it("a one-day certificate's expiry is warned about in the last tenth of its lifetime", () => {
    const day = certificate('Jan  1 00:00:00 2026 GMT', 'Jan  2 00:00:00 2026 GMT')
    const expiry = new ExpiryWarner()
    expect(expiry.warning(day, at('2026-01-01T21:35:00Z'))).toBeNull()
    expect(expiry.warning(day, at('2026-01-01T21:36:00Z'))).toMatch(/expires on/)
  })
})

describe('ModeFallback', () => {
  it('connecting to a peer tries certificate, shared secret and plaintext in that order, and starts with the certificate again after a success', () => {
    const ways = new ModeFallback()
    const all = ['certificate', 'secret', 'plain'] as const
    expect(ways.next('a', all)).toBe('certificate')
    expect(ways.failed('a', 'certificate', all)).toBe(true)
    expect([ways.next('a', all), ways.next('b', all)]).toEqual(['secret', 'certificate'])
    expect(ways.failed('a', 'secret', all)).toBe(true)
    expect(ways.next('a', all)).toBe('plain')
    expect(ways.failed('a', 'plain', all)).toBe(false)
    expect(ways.next('a', all)).toBe('certificate')
    ways.failed('a', 'certificate', all)
    // The mode that failed is no longer allowed.
    expect(ways.next('a', ['secret'])).toBe('secret')
    ways.reached('a')
    expect(ways.next('a', all)).toBe('certificate')
  })
})

describe('credentials of TcpTransport', () => {
  const tls = { key: 'k', cert: 'c', ca: 'a' }

  it.each([{ tls }, { secret: FIRST }, { insecure: true }])(
    'TcpTransport may listen on a non-loopback address when given the security option %j',
    (credentials) => {
      const transport = new TcpTransport({ listen: '0.0.0.0:0', ...credentials })
      expect(transport.isInsecure).toBe('insecure' in credentials)
    },
  )

  it.each<[object, RegExp]>([
    [{ tls: true }, /tls is true: use an object with key, cert and ca/],
    [{ tls: { ...tls, rejectUnauthorized: false } }, /unknown option of tls 'rejectUnauthorized'/],
    [{ tls: { key: 'k', cert: 'c' } }, /tls\.ca is missing: use a string or \{ file: path \}/],
    [{ tls: { ...tls, key: { path: 'x' } } }, /'path'/],
    [{ tls: { ...tls, revoked: ['AB:CD'] } }, /tls\.revoked has 'AB:CD', which is not a SHA-256 fingerprint/],
    [{ tls: { ...tls, nodeIds: ['a'] } }, /tls\.nodeIds/],
    [{ secret: [] }, /secret is an empty list/],
    [{ secret: 7 }, /secret is not a string: use a string or/],
    [{ insecure: 'yes' }, /insecure is 'yes': use true or false/],
  ])('TcpTransport rejects the malformed credentials %j', (credentials, reason) => {
    expect(() => resolveOptions({ listen: '127.0.0.1:0', ...credentials })).toThrow(reason)
  })
})
