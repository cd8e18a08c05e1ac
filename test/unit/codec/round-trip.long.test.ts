// Round-trips every Unicode code point through the codecs, with and without msgpackr's native addon, which BullMQ
// loads.
import { deepStrictEqual } from 'node:assert/strict'
import { createRequire } from 'node:module'
import * as fc from 'fast-check'
import { jsonCodec, msgpackCodec } from 'helios-raft'
import { beforeAll, describe, expect, it } from 'vitest'
import { msgpackValues, previousCodec } from './plain-values.js'

const require = createRequire(import.meta.url)
const PADDING = 'x'.repeat(64)
const BLOCK = 0x800
const hasAddon = (): boolean => Object.keys(require.cache).some((path) => /msgpackr-extract.*\.node$/.test(path))

describe.each([
  ['without', false],
  ['with', true],
])("%s msgpackr's native addon", (word, isNative) => {
  beforeAll(() => {
    if (isNative) require('msgpackr')
    expect(hasAddon()).toBe(isNative)
  })

  it(`every code point round-trips through the codecs, alone and at both ends of a long string, ${word} msgpackr's native addon`, () => {
    for (let first = 0; first <= 0x10ffff; first += BLOCK) {
      // Skip the surrogate code points, which the codecs refuse.
      if (first === 0xd800) continue
      const characters = Array.from({ length: BLOCK }, (_, at) => String.fromCodePoint(first + at))
      const texts = characters.flatMap((character) => [character, character + PADDING + character])
      const bytes = msgpackCodec.encode(texts)
      deepStrictEqual(msgpackCodec.decode(bytes), texts)
      deepStrictEqual(previousCodec.decode(bytes), texts)
      deepStrictEqual(jsonCodec.decode(jsonCodec.encode(texts)), texts)
    }
  })

  it(`random values encoded by msgpackCodec decode unchanged in this and the previous release, ${word} msgpackr's native addon`, async () => {
    const property = fc.property(msgpackValues, (value) => {
      const bytes = msgpackCodec.encode(value)
      deepStrictEqual(msgpackCodec.decode(bytes), value)
      deepStrictEqual(previousCodec.decode(bytes), value)
    })
    await fc.assert(property, { numRuns: 10_000 })
  })
})
