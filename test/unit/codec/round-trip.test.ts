// Tests that every value that a built-in codec accepts decodes unchanged, including on a node of the previous release.
import { deepStrictEqual } from 'node:assert/strict'
import * as fc from 'fast-check'
import { type Codec, jsonCodec, msgpackCodec } from 'helios-raft'
import { expect, it } from 'vitest'
import { resultCodecOf } from '../../../src/codec/result-codec.js'
import { jsonValues, MARK, msgpackValues, previousCodec } from './plain-values.js'

const RUNS = { numRuns: 200 }
const LONG = MARK + 'x'.repeat(70)
const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex')

it('a value encoded by msgpackCodec decodes unchanged in both the current and the previous release', async () => {
  const property = fc.property(msgpackValues, (value) => {
    const bytes = msgpackCodec.encode(value)
    deepStrictEqual(msgpackCodec.decode(bytes), value)
    deepStrictEqual(previousCodec.decode(bytes), value)
    expect(hex(msgpackCodec.encode(msgpackCodec.decode(bytes)))).toBe(hex(bytes))
  })
  await fc.assert(property, RUNS)
})

it('jsonCodec decodes what it encodes to the original value', async () => {
  await fc.assert(
    fc.property(jsonValues, (value) => deepStrictEqual(jsonCodec.decode(jsonCodec.encode(value)), value)),
    RUNS,
  )
})

it.each([3, 31, 32, 64, 65, 252, 253, 255, 256, 65_532, 65_533, 65_535, 65_536])(
  'msgpackCodec preserves the leading U+FEFF of a string of %i bytes, as a value and as a key',
  (bytes) => {
    const text = MARK + 'x'.repeat(bytes - 3)
    const value = [text, { [text]: text, [MARK + text]: 1, [text.slice(1)]: 2 }]
    deepStrictEqual(previousCodec.decode(msgpackCodec.encode(value)), value)
  },
)

it.each([
  ['-0', -0],
  ['NaN and the infinities', [Number.NaN, Number.POSITIVE_INFINITY, Number.NEGATIVE_INFINITY, -0]],
  ['numbers beyond 2^53', [2 ** 63, -(2 ** 63), 2 ** 64, Number.MAX_VALUE, -0]],
  ['fields named constructor and toJSON', { constructor: 'a', toJSON: 'b' }],
  ['an object with 65,536 keys', Object.fromEntries(Array.from({ length: 65_536 }, (_, at) => [at, 0]))],
])('msgpackCodec round-trips %s', (_, value) => {
  deepStrictEqual(previousCodec.decode(msgpackCodec.encode(value)), value)
})

it("msgpackCodec decodes the previous release's entries as that release did, dropping a long string's leading U+FEFF", () => {
  const entry = Buffer.from(`d94cefbbbfefbbbf${'78'.repeat(70)}`, 'hex')
  expect(hex(previousCodec.encode(MARK + LONG))).toBe(hex(entry))
  expect(msgpackCodec.decode(entry)).toBe(LONG)
})

it('msgpackCodec writes the same bytes as the previous release for a value with no -0 and no long string starting with U+FEFF', () => {
  const value = { short: `${MARK}x`, inside: `x${LONG}`, list: [0, -1, 0.5, null], bytes: Uint8Array.of(0xd3) }
  expect(hex(msgpackCodec.encode(value))).toBe(hex(previousCodec.encode(value)))
})

it("a session command's result is encoded to the same bytes as in the previous release, and a string in it keeps its leading U+FEFF", () => {
  const result = { [LONG]: [MARK + LONG, -0, Uint8Array.of(0xef, 0xbb, 0xbf)] }
  const codec: Codec<unknown> = resultCodecOf(msgpackCodec)
  expect(hex(codec.encode(result))).toBe(hex(previousCodec.encode(result)))
  deepStrictEqual(codec.decode(codec.encode(result)), { [LONG]: [MARK + LONG, 0, Uint8Array.of(0xef, 0xbb, 0xbf)] })
  expect(resultCodecOf(jsonCodec).encode([-0])).toEqual(new TextEncoder().encode('[0]'))
})

it.each([1, 63, 64, 300])(
  'the built-in codecs refuse a lone surrogate after %i characters, in a value and in a key',
  (length) => {
    for (const codec of [msgpackCodec, jsonCodec]) {
      for (const text of ['\ud800', '\udfff'].map((half) => 'x'.repeat(length) + half)) {
        expect(() => codec.encode([text])).toThrow('half of a surrogate pair')
        expect(() => codec.encode({ [text]: 1 })).toThrow('half of a surrogate pair')
      }
    }
  },
)
