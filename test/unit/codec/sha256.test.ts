// SHA-256, the digest of stored content, in both implementations: Node's and plain JavaScript.
import { createHash } from 'node:crypto'
import * as fc from 'fast-check'
import { afterEach, describe, expect, it, vi } from 'vitest'
import { PlainSha256, Sha256, sha256, sha256OfText } from '../../../src/codec/sha256.js'

const bytesOf = (text: string) => new TextEncoder().encode(text)
const hex = (bytes: Uint8Array) => Buffer.from(bytes).toString('hex')

/** Test vectors from FIPS 180. */
const VECTORS = [
  ['', 'e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855'],
  ['abc', 'ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad'],
  [
    'abcdbcdecdefdefgefghfghighijhijkijkljklmklmnlmnomnopnopq',
    '248d6a61d20638b8e5c026930c3e6039a33ce45964ff2167f6ecedd419db06c1',
  ],
] as const

describe.each([
  ['with the native implementation', Sha256],
  ['in plain JavaScript', PlainSha256],
])('SHA-256 %s', (_, Hash) => {
  it.each(VECTORS)('SHA-256 matches the FIPS 180 test vector for %j', (text, digest) => {
    const hash = new Hash()
    hash.update(bytesOf(text))
    expect(hex(hash.digest())).toBe(digest)
  })

  it('a SHA-256 digest is returned as a plain Uint8Array that has its own 32-byte buffer', () => {
    const digest = new Hash().digest()
    expect(Object.getPrototypeOf(digest)).toBe(Uint8Array.prototype)
    expect(digest.buffer.byteLength).toBe(32)
  })

  it('SHA-256 matches node:crypto for every input length from 0 to 260 bytes', () => {
    for (let length = 0; length <= 260; length++) {
      const bytes = Uint8Array.from({ length }, (_, at) => (at * 7 + length) & 0xff)
      const hash = new Hash()
      hash.update(bytes)
      expect(hex(hash.digest()), `${length} bytes`).toBe(createHash('sha256').update(bytes).digest('hex'))
    }
  })
})

describe('sha256', () => {
  afterEach(() => {
    vi.restoreAllMocks()
    vi.resetModules()
  })

  it('both SHA-256 implementations give the same digest, however the input is split', async () => {
    await fc.assert(
      fc.property(fc.array(fc.uint8Array({ maxLength: 200 }), { maxLength: 8 }), (pieces) => {
        const platform = new Sha256()
        const plain = new PlainSha256()
        for (const piece of pieces) {
          platform.update(piece)
          plain.update(piece)
        }
        const digest = sha256(Buffer.concat(pieces))
        expect(platform.digest()).toEqual(digest)
        expect(plain.digest()).toEqual(digest)
      }),
    )
  })

  it.each<[string, () => unknown]>([
    ['has no node:crypto', () => undefined],
    [
      'was built without OpenSSL',
      () => {
        throw new Error('Node.js is not compiled with OpenSSL crypto support')
      },
    ],
  ])('sha256 works on a runtime that %s', async (_, getBuiltinModule) => {
    const asked = vi.spyOn(process, 'getBuiltinModule').mockImplementation(getBuiltinModule as never)
    vi.resetModules()
    const fresh = await import('../../../src/codec/sha256.js')
    expect(asked).toHaveBeenCalledWith('node:crypto')
    expect(hex(fresh.sha256(bytesOf('abc')))).toBe(VECTORS[1][1])
    expect(fresh.sha256OfText('é𝄞')).toBe(sha256OfText('é𝄞'))
  })
})
