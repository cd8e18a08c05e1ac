import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { crc32 } from '../../../src/codec/crc32.js'
import { plainCrc32, portableCrc32 } from '../../../src/codec/portable-crc32.js'

describe.each([
  ['with the native implementation', portableCrc32],
  ['in plain JavaScript', plainCrc32],
])('portableCrc32 %s', (_, crc32Of) => {
  it("CRC-32 of '123456789' is the standard check value", () => {
    expect(crc32Of(new TextEncoder().encode('123456789'))).toBe(0xcbf4_3926)
  })

  it('CRC-32 matches zlib for inputs of any length', async () => {
    await fc.assert(fc.property(fc.uint8Array({ maxLength: 70 }), (bytes) => crc32Of(bytes) === crc32(bytes)))
  })
})
