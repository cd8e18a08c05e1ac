// Tests that RecordWriter writes the same bytes as msgpackCodec, wherever the boundaries between its output chunks
// fall.
import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { RecordWriter } from '../../../../src/cluster/state/record-writer.js'
import { msgpackCodec } from '../../../../src/codec/msgpack.js'
import { bySize } from '../../../support/test-size.js'

const EDGES = [0, -0, -1, 31, 32, 127, 128, 255, 256, 65_535, 65_536, 2 ** 31, 2 ** 32 - 1, 2 ** 32, 0.5, Infinity, NaN]
const field = fc.oneof(
  fc.constantFrom<unknown>(null, true, false, '\ufeff'.repeat(30), [1, [2]], [], ...EDGES),
  fc.maxSafeInteger(),
  fc.string({ maxLength: 40, size: 'max' }),
  fc.string({ unit: 'grapheme' }),
  fc.constantFrom(0, 1, 255, 256, 65_535, 65_536).map((length) => new Uint8Array(length).fill(length % 251)),
)

function framed(record: unknown): Buffer {
  const encoded = msgpackCodec.encode(record)
  const length = Buffer.alloc(4)
  length.writeUInt32BE(encoded.length)
  return Buffer.concat([length, encoded])
}

it('RecordWriter writes each record as a length followed by the same bytes that msgpackCodec produces', {
  tags: 'slow',
}, async () => {
  const records = fc.array(fc.oneof(field, fc.array(field, { maxLength: 20, size: 'max' })), { maxLength: 4 })
  await fc.assert(
    fc.property(records, records, fc.integer({ min: 1, max: 200 }), (first, second, capacity) => {
      const writer = new RecordWriter(capacity)
      const chunks = [first, second].map((all) => {
        for (const record of all) writer.write(record)
        return writer.take()
      })
      expect(Buffer.concat(chunks).equals(Buffer.concat([...first, ...second].map(framed)))).toBe(true)
    }),
    { numRuns: bySize({ quick: 100, full: 500 }) },
  )
})

it('a record that RecordWriter wrote with an object among its fields decodes to the same value', () => {
  const writer = new RecordWriter(1)
  writer.write([1, { a: [-0] }, 'z'])
  expect(msgpackCodec.decode(writer.take().subarray(4))).toEqual([1, { a: [-0] }, 'z'])
})

it("RecordWriter throws for a field that msgpackCodec can't encode", () => {
  expect(() => new RecordWriter(64).write([1, undefined])).toThrow(/plain values only/)
})
