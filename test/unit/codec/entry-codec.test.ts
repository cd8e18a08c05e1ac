// The on-disk record of a log entry: round trip, golden bytes, and detection of corruption.
import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { crc32 } from '../../../src/codec/crc32.js'
import { decodeEntry, ENTRY_HEADER_BYTES, encodeEntry } from '../../../src/codec/entry-codec.js'
import type { LogEntry } from '../../../src/core/types.js'

const damage = (reason: string, index: number) => new Error(`entry ${index}: ${reason}`)
const maxSafe = Number.MAX_SAFE_INTEGER

const arbEntry: fc.Arbitrary<LogEntry> = fc.record({
  index: fc.oneof(
    fc.integer({ min: 1, max: maxSafe }),
    fc.constantFrom(255, 256, 2 ** 32 - 1, 2 ** 32, 2 ** 32 + 1, 2 ** 48),
  ),
  term: fc.integer({ min: 1, max: maxSafe }),
  type: fc.constantFrom('command' as const, 'noop' as const),
  timestamp: fc.double({ noNaN: true, noDefaultInfinity: true }),
  data: fc.uint8Array({ maxLength: 300 }),
})

describe('entry codec', () => {
  test('every entry round-trips through encodeEntry and decodeEntry (H83, H102)', async () => {
    await fc.assert(
      fc.property(arbEntry, (entry) => {
        expect(decodeEntry(encodeEntry(entry), entry.index, damage)).toEqual(entry)
      }),
    )
  })

  test('encodeEntry produces the golden bytes of the record format', () => {
    const entry: LogEntry = {
      index: 2 ** 32 + 2,
      term: 3,
      type: 'command',
      timestamp: 1.5,
      data: Uint8Array.of(0xaa, 0xbb),
    }
    const header = '01010000' + '0000000100000002' + '0000000000000003' + '3ff8000000000000' + '00000002'
    const crc = crc32(Buffer.from(`${header}aabb`, 'hex'))
      .toString(16)
      .padStart(8, '0')
    expect(Buffer.from(encodeEntry(entry)).toString('hex')).toBe(`${header}${crc}aabb`)
  })

  test('decodeEntry rejects a record with any bit flipped (H82)', () => {
    const entry: LogEntry = { index: 9, term: 2, type: 'noop', timestamp: 12, data: Uint8Array.of(1, 2, 3) }
    const record = encodeEntry(entry)
    for (let bit = 0; bit < record.byteLength * 8; bit++) {
      const damaged = new Uint8Array(record)
      damaged[bit >> 3] = (damaged[bit >> 3] ?? 0) ^ (1 << (bit & 7))
      expect(() => decodeEntry(damaged, 9, damage), `bit ${bit}`).toThrow('entry 9: its CRC is')
    }
  })

  test('decodeEntry rejects a record that is truncated or has trailing bytes', () => {
    const record = encodeEntry({ index: 9, term: 2, type: 'noop', timestamp: 12, data: Uint8Array.of(1, 2, 3) })
    for (let length = 0; length < record.byteLength; length++) {
      expect(() => decodeEntry(record.subarray(0, length), 9, damage), `${length} bytes`).toThrow('entry 9: ')
    }
    expect(() => decodeEntry(record.subarray(0, ENTRY_HEADER_BYTES - 1), 9, damage)).toThrow('less than its header')
    expect(() => decodeEntry(Uint8Array.of(...record, 0), 9, damage)).toThrow('its CRC is')
  })

  test('decodeEntry rejects an intact record with an unexpected index (H82)', () => {
    const record = encodeEntry({ index: 9, term: 2, type: 'noop', timestamp: 12, data: new Uint8Array() })
    expect(() => decodeEntry(record, 10, damage)).toThrow('entry 10: it is the record of index 9')
  })

  test('decodeEntry copies the payload into its own buffer (H96)', () => {
    const record = encodeEntry({ index: 1, term: 1, type: 'command', timestamp: 0, data: Uint8Array.of(1, 2, 3) })
    const { data } = decodeEntry(record, 1, damage)
    record.fill(0)
    expect(data).toEqual(Uint8Array.of(1, 2, 3))
    expect(data.buffer.byteLength).toBe(3)
  })

  test("a record's CRC is zlib's CRC-32 of its header and payload, also for an empty payload without memory", async () => {
    const empty: LogEntry = { index: 1, term: 1, type: 'noop', timestamp: 0, data: new Uint8Array(new ArrayBuffer(0)) }
    for (const entry of [empty, ...(await fc.sample(arbEntry, { seed: 1, numRuns: 50 }))]) {
      const record = Buffer.from(encodeEntry(entry))
      expect(record.readUInt32BE(32)).toBe(crc32(Buffer.concat([record.subarray(0, 32), entry.data])))
    }
  })

  test('encodeEntry rejects an unknown entry type', () => {
    const entry = { index: 1, term: 1, type: 'other' as LogEntry['type'], timestamp: 0, data: new Uint8Array() }
    expect(() => encodeEntry(entry)).toThrow("Entry 1 has the type 'other'")
  })
})
