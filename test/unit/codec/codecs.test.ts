import { runInNewContext } from 'node:vm'
import * as fc from 'fast-check'
import { bytesCodec, jsonCodec, msgpackCodec } from 'helios-raft'
import { describe, expect, test } from 'vitest'
import { encodeTemporarily } from '../../../src/codec/msgpack.js'

const roundTrip = (codec: typeof msgpackCodec, value: unknown) => codec.decode(new Uint8Array(codec.encode(value)))
const refusal = (code: () => unknown) => {
  try {
    code()
  } catch (error) {
    expect(error).toMatchObject({ code: 'RAFT_INVALID_OPTION' })
    return (error as Error).message
  }
  return 'accepted'
}
const cycle: { self?: unknown } = {}
cycle.self = cycle
class Point {}

describe('msgpackCodec', () => {
  test('a value that msgpackCodec has decoded is unchanged by later decoding, and so is an encoded one by later encoding', () => {
    const encoded = msgpackCodec.encode({ bytes: Uint8Array.of(1, 2, 3) })
    const decoded = msgpackCodec.decode(encoded)
    msgpackCodec.decode(encodeTemporarily({ other: Uint8Array.of(7, 8, 9) }))
    expect(decoded).toEqual({ bytes: Uint8Array.of(1, 2, 3) })
    expect(msgpackCodec.decode(encoded)).toEqual(decoded)
  })

  test('msgpackCodec rejects every prefix of a command, even just after it has decoded the whole command', () => {
    const whole = msgpackCodec.encode({ text: 'x'.repeat(100), list: [1, 2.5, 70_000], bytes: new Uint8Array(9) })
    for (let length = 0; length < whole.length; length++) {
      msgpackCodec.decode(whole)
      expect(() => msgpackCodec.decode(whole.subarray(0, length)), `${length} bytes`).toThrow(/damaged/)
    }
  })

  test("msgpackCodec rejects an extension that points past the end of its input, at an earlier command's strings", () => {
    const stringsAt = (offset: number) => [0xd6, 0x62, 0, 0, 0, offset]
    const input = Uint8Array.of(...stringsAt(20), 0x92, 0xc1, 6, ...stringsAt(5), 1, 0xa0, 0xa0)
    msgpackCodec.decode(msgpackCodec.encode([...Array(19).fill(1), '', 'secret']))
    expect(() => msgpackCodec.decode(input)).toThrow(/damaged/)
  })

  test.each([['5'], [[5]], [Uint16Array.of(5)]])('msgpackCodec refuses to decode %j, which is not bytes', (input) => {
    expect(() => msgpackCodec.decode(input as never)).toThrow(/damaged/)
  })

  test('msgpackCodec round-trips every plain value, and re-encodes it to the same bytes', async () => {
    const key = fc.string({ unit: 'grapheme' }).filter((text) => text !== '__proto__')
    const plain = fc.letrec((tie) => ({
      value: fc.oneof(
        { depthSize: 'small' },
        fc.constant(null),
        fc.boolean(),
        fc.maxSafeInteger(),
        fc.double({ noNaN: true }),
        fc.string({ unit: 'grapheme' }),
        fc.uint8Array(),
        fc.array(tie('value')),
        fc.dictionary(key, tie('value'), { noNullPrototype: true }),
      ),
    })).value
    await fc.assert(
      fc.property(plain, (value) => {
        const decoded = roundTrip(msgpackCodec, value)
        expect(decoded).toEqual(value)
        expect(roundTrip(msgpackCodec, decoded)).toEqual(decoded)
        expect(new Uint8Array(msgpackCodec.encode(decoded))).toEqual(new Uint8Array(msgpackCodec.encode(value)))
      }),
      { examples: [[-0], [{ deep: [-0, 'text'] }]] },
    )
  })

  test('msgpackCodec keeps integers exact up to 2^53 - 1 (H102)', () => {
    for (const value of [0, -1, 2 ** 31, 2 ** 32 - 1, 2 ** 32, 2 ** 32 + 1, 2 ** 52, 2 ** 53 - 1, -(2 ** 53 - 1)]) {
      expect(roundTrip(msgpackCodec, value)).toBe(value)
    }
  })

  test('msgpackCodec.decode copies byte arrays out of its input (H96)', () => {
    const data = new Uint8Array(msgpackCodec.encode({ data: Uint8Array.of(1, 2, 3) }))
    const decoded = msgpackCodec.decode(data) as { data: Uint8Array }
    data.fill(0)
    expect(decoded.data).toEqual(Uint8Array.of(1, 2, 3))
    expect(Object.getPrototypeOf(decoded.data)).toBe(Uint8Array.prototype)
    expect(
      Object.getPrototypeOf(
        (msgpackCodec.decode(Buffer.from(msgpackCodec.encode([Uint8Array.of(1)]))) as unknown[])[0],
      ),
    ).toBe(Uint8Array.prototype)
  })

  test('msgpackCodec treats constructor and toString as ordinary keys (H103)', () => {
    const value = { constructor: 1, toString: 2, hasOwnProperty: 3 }
    expect(roundTrip(msgpackCodec, value)).toEqual(value)
  })

  test.each([
    ['undefined', undefined, 'the value is undefined'],
    ['a function', { a: { f: () => 1 } }, "'a.f' is a function"],
    ['a symbol', [Symbol('s')], "'[0]' is a symbol"],
    ['a bigint', { n: 1n }, "'n' is a bigint"],
    ['a class instance', { p: new Point() }, "'p' is a Point"],
    ['a Date', { at: new Date(0) }, "'at' is a Date"],
    ['a Map', new Map(), 'the value is a Map'],
    ['a typed array other than bytes', new Float64Array(1), 'the value is a Float64Array'],
    ['undefined in an array', [1, undefined], "'[1]' is undefined"],
    ['a sparse array', [1, , 2], "'[1]' is undefined"],
    ['the key __proto__', JSON.parse('{"__proto__": 1}'), "the value has the key '__proto__'"],
    ['a symbol as a key', { [Symbol('s')]: 1 }, 'the value has a symbol as a key'],
    ['a cycle', cycle, 'a cycle'],
    ['half of a surrogate pair', { name: 'a\ud83d' }, "'name' is a string with half of a surrogate pair"],
    ['a cut emoji, with advice that fits a string', 'a\ud83d', 'repair it with toWellFormed()'],
    ['half of a surrogate pair as a key', { ['\ud83d']: 1 }, 'a key with half of a surrogate pair'],
  ])('msgpackCodec.encode rejects %s, and reports its path', (_what, value, message) => {
    expect(refusal(() => msgpackCodec.encode(value))).toContain(message)
  })

  test.each([msgpackCodec, jsonCodec])(
    'the MessagePack and JSON codecs encode an object with undefined fields to the same bytes as an object without those fields',
    (codec) => {
      const value = { a: 1, b: undefined, c: [{ d: undefined, e: 'x' }] }
      expect(codec.encode(value)).toEqual(codec.encode({ a: 1, c: [{ e: 'x' }] }))
      expect(roundTrip(codec, value)).toStrictEqual({ a: 1, c: [{ e: 'x' }] })
      expect(value).toHaveProperty('b')
    },
  )

  test('msgpackCodec accepts plain values from another realm, but rejects its Date and Map instances', () => {
    const theirs = runInNewContext(`({
      command: { by: 1, to: ['b', { bytes: new Uint8Array([1, 2]) }] },
      date: new Date(0),
      map: new Map(),
    })`) as Record<string, unknown>
    const ours = { by: 1, to: ['b', { bytes: Uint8Array.of(1, 2) }] }
    expect(msgpackCodec.encode(theirs['command'])).toEqual(msgpackCodec.encode(ours))
    expect(refusal(() => msgpackCodec.encode(theirs['date']))).toContain('the value is a Date')
    expect(refusal(() => msgpackCodec.encode(theirs['map']))).toContain('the value is a Map')
  })

  test('msgpackCodec.decode throws on invalid MessagePack', () => {
    expect(() => msgpackCodec.decode(Uint8Array.of(1, 2))).toThrow()
    expect(() => msgpackCodec.decode(Uint8Array.of(0xdd, 0xff, 0xff, 0xff, 0xff))).toThrow()
  })
})

describe('jsonCodec', () => {
  test('jsonCodec round-trips JSON values', () => {
    const value = { a: [1, 2.5, 'x', null, true], b: { c: '\u2028' } }
    expect(roundTrip(jsonCodec, value)).toEqual(value)
  })

  test.each([
    ['NaN', { n: Number.NaN }, "'n' is the number NaN"],
    ['bytes', { b: new Uint8Array(1) }, "'b' is bytes"],
    ['undefined in an array', [undefined], "'[0]' is undefined"],
    ['half of a surrogate pair', ['\udc00'], "'[0]' is a string with half of a surrogate pair"],
  ])('jsonCodec.encode rejects %s, which JSON would silently alter', (_what, value, message) => {
    expect(refusal(() => jsonCodec.encode(value))).toContain(message)
  })

  test('jsonCodec.decode throws on invalid UTF-8 or invalid JSON', () => {
    expect(() => jsonCodec.decode(Uint8Array.of(0xff))).toThrow()
    expect(() => jsonCodec.decode(Uint8Array.of(0x7b))).toThrow()
  })
})

describe('bytesCodec', () => {
  test('bytesCodec.decode returns a copy of its input (H96)', () => {
    const data = Uint8Array.of(1, 2)
    const decoded = bytesCodec.decode(data)
    decoded[0] = 9
    expect(data).toEqual(Uint8Array.of(1, 2))
  })

  test('bytesCodec.encode rejects a value that is not a byte array', () => {
    expect(refusal(() => bytesCodec.encode('text' as never))).toContain('not a string')
  })
})
