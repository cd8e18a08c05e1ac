// Generators of plain values, and the previous release's MessagePack codec for compatibility tests.
import { createRequire } from 'node:module'
import * as fc from 'fast-check'

interface Packer {
  pack(value: unknown): Uint8Array
  unpack(data: Uint8Array): unknown
}

const { Packr } = createRequire(import.meta.url)('msgpackr/index-no-eval') as { Packr: new (options: object) => Packer }
const packr = new Packr({ useRecords: false, copyBuffers: true, mapsAsObjects: true })

/** `msgpackCodec` as it was at commit bf12cc6a, without its validation. */
export const previousCodec = {
  encode: (value: unknown): Uint8Array => new Uint8Array(packr.pack(value)),
  decode: (data: Uint8Array): unknown => packr.unpack(new Uint8Array(data)),
}

export const MARK = '\ufeff'

const SPECIAL = [MARK, '\0', '\ufffd', '\ufffe', '\uffff', '\u2028', '\x7f', '\x80', '\u{10ffff}', '"', '\\']
const character = fc.oneof(fc.constantFrom(...SPECIAL), fc.string({ unit: 'binary', minLength: 1, maxLength: 1 }))
/**
 * Strings with lengths near the points where MessagePack changes its header or msgpackr changes its decoding method.
 */
const padding = fc.tuple(fc.constantFrom(0, 8, 24, 52, 244), fc.nat(16)).map(([base, more]) => 'x'.repeat(base + more))

const text = fc
  .tuple(fc.nat(3), fc.string({ unit: character, maxLength: 6 }), padding)
  .map(([marks, middle, end]) => MARK.repeat(marks) + middle + end)

const KEYS = ['', '0', '10', '2', '-1', '4294967295', 'constructor', 'toJSON', 'hasOwnProperty', '__proto_']
const key = fc.oneof(text, fc.constantFrom(...KEYS))

function treeOf(...leaves: readonly fc.Arbitrary<unknown>[]): fc.Arbitrary<unknown> {
  return fc.letrec((tie) => ({
    value: fc.oneof(
      { depthSize: 'small' },
      fc.oneof(fc.constantFrom(null, true, false, 0, -0), fc.integer(), fc.maxSafeInteger(), text, ...leaves),
      fc.array(tie('value'), { maxLength: 5 }),
      fc.dictionary(key, tie('value'), { noNullPrototype: true, maxKeys: 5 }),
    ),
  })).value
}

/**
 * Binary data that looks like the MessagePack bytes that the encoder rewrites after encoding. The encoder must leave
 * this data unchanged.
 */
const lookalike = fc.constant(Uint8Array.of(0xd3, 0xd9, 70, 0xef, 0xbb, 0xbf, ...new Uint8Array(70)))

export const msgpackValues: fc.Arbitrary<unknown> = treeOf(fc.double(), fc.uint8Array(), lookalike)
export const jsonValues: fc.Arbitrary<unknown> = treeOf(fc.double({ noNaN: true, noDefaultInfinity: true }))
