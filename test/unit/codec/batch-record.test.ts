// How entries are grouped into records, and that no damage to a batch record goes unnoticed.
import { expect, test } from 'vitest'
import { decodeRecord, encodeRecords, MAX_BATCH_BYTES } from '../../../src/codec/batch-record.js'
import { crc32 } from '../../../src/codec/crc32.js'
import { encodeEntry } from '../../../src/codec/entry-codec.js'
import type { LogEntry } from '../../../src/core/types.js'
import { command, commands, configurationEntry } from '../../../src/testing/suites/log-fixture.js'

const damage = (reason: string) => new Error(`damaged: ${reason}`)

function recordsOf(entries: readonly LogEntry[], maxEntries = 256): Map<number, Uint8Array> {
  const records = new Map<number, Uint8Array>()
  encodeRecords(entries, maxEntries, (lastIndex, record) => records.set(lastIndex, record))
  return records
}

const ENTRIES: readonly LogEntry[] = [
  { ...command(7, 1, 0), type: 'noop' },
  command(8, 1),
  configurationEntry(9, 2 ** 32 + 1),
  { ...command(10, 2 ** 32 + 1, 1), type: 'session', timestamp: 0.5 },
]
const batchRecord = () => Buffer.from(recordsOf(ENTRIES).get(10)!)

test('a batch record decodes to all of its entries, whichever of them is asked for', () => {
  for (const { index } of ENTRIES) expect(decodeRecord(batchRecord(), index, damage)).toEqual(ENTRIES)
})

test.each([6, 11])('a batch record of the entries 7 to 10 is refused as the record of entry %i (H82)', (index) => {
  expect(() => decodeRecord(batchRecord(), index, damage)).toThrow('damaged: it is missing')
})

test.each([
  [255, [255]],
  [256, [256]],
  [257, [256, 257]],
])('%i small entries become records that end at %j', (count, lastIndexes) => {
  expect([...recordsOf(commands(1, count, 1)).keys()]).toEqual(lastIndexes)
})

test.each([
  [-1, [2]],
  [0, [2]],
  [1, [1, 2]],
])('two entries that exceed the size of a batch record by %i bytes become records that end at %j', (excess, keys) => {
  const secondBytes = MAX_BATCH_BYTES + excess - (2 * 32 + 4) - 100
  expect([...recordsOf([command(1, 1, 100), command(2, 1, secondBytes)]).keys()]).toEqual(keys)
})

test('an entry that is too large for a batch record gets the record of a lone entry, between two batch records', () => {
  const large = command(3, 1, MAX_BATCH_BYTES)
  const records = recordsOf([...commands(1, 2, 1), large, ...commands(4, 5, 1)])
  expect([...records.keys()]).toEqual([2, 3, 5])
  expect(Buffer.compare(records.get(3)!, encodeEntry(large))).toBe(0)
})

test('an unknown entry type is refused inside a batch record too', () => {
  const entries = [command(1, 1), { ...command(2, 1), type: 'other' as never }]
  expect(() => recordsOf(entries)).toThrow(expect.objectContaining({ code: 'RAFT_INVARIANT' }))
})

test('any flipped bit, any cut and any added byte make a batch record damaged (H81)', () => {
  const record = batchRecord()
  const changed = [Buffer.concat([record, Buffer.of(0)])]
  for (let at = 0; at < record.length; at++) {
    changed.push(record.subarray(0, at))
    for (let bit = 0; bit < 8; bit++) {
      const copy = Buffer.from(record)
      copy[at]! ^= 1 << bit
      changed.push(copy)
    }
  }
  for (const bytes of changed) expect(() => decodeRecord(bytes, 8, damage)).toThrow('damaged')
})

test.each([
  ['version', 0, 'malformed'],
  ['type', 1, 'type number 9 is unknown'],
  ['index', 11, 'it is the record of index 9'],
  ['length', 28, 'malformed'],
])('a batch record with a valid CRC is refused if its second entry has a wrong %s', (_, offset, reason) => {
  const record = batchRecord()
  record[32 + offset] = 9
  record.writeUInt32BE(crc32(record.subarray(0, -4)), record.length - 4)
  expect(() => decodeRecord(record, 7, damage)).toThrow(reason)
})
