import { expect, test } from 'vitest'
import { crc32 } from '../../../src/codec/crc32.js'

test('CRC-32 of an empty array without memory is the seed', () => {
  expect(crc32(new Uint8Array(new ArrayBuffer(0)), 0x1234_5678)).toBe(0x1234_5678)
})
