import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { PlainReader } from '../../../../src/testing/flight/plain-reader.js'
import { PlainWriter } from '../../../../src/testing/flight/plain-writer.js'
import { bySize } from '../../../support/test-size.js'

/** Round-trips the values through one writer and one reader, in sequence. */
function roundTrip(values: readonly unknown[], isRedacting = false): unknown[] {
  const writer = new PlainWriter(isRedacting)
  const reader = new PlainReader()
  return values.map((value) => {
    writer.value(value)
    reader.open(writer.take())
    const read = reader.value()
    expect(reader.isAtEnd).toBe(true)
    return read
  })
}

describe('PlainWriter and PlainReader', () => {
  it("the flight recorder's serializer round-trips primitives, arrays, objects, Maps and Sets, preserving types and key order", {
    tags: 'slow',
  }, async () => {
    const leaf = fc.oneof(fc.string({ unit: 'binary' }), fc.double(), fc.integer(), fc.constant(undefined))
    const key = fc.string()
    const plain = fc.letrec((tie) => ({
      value: fc.oneof(
        { maxDepth: 4 },
        leaf,
        fc.uint8Array(),
        fc.constantFrom(null, true, false, Number.NEGATIVE_INFINITY, 2 ** 31, 2 ** 53 - 1, -1, 223, 224, 127, 128),
        fc.array(tie('value')),
        fc.dictionary(fc.oneof(key, fc.constant('__proto__')), tie('value'), { noNullPrototype: true }),
        fc.array(tie('value')).map((items) => new Set(items)),
        fc.array(fc.tuple(leaf, tie('value'))).map((items) => new Map(items)),
      ),
    })).value
    await fc.assert(
      fc.property(fc.array(plain), (values) => {
        // Negative zero is written as zero, because the core doesn't distinguish them.
        const read = roundTrip(values)
        expect(read).toEqual(values.map(withoutNegativeZero))
        expect(JSON.stringify(read)).toBe(JSON.stringify(values))
      }),
      { numRuns: bySize({ quick: 75, full: 300 }) },
    )
  })

  it("the flight recorder's serializer writes repeated field names and short strings only once", () => {
    const writer = new PlainWriter(false)
    const sizes = [1, 2, 3].map((term) => {
      writer.value({ type: 'heartbeat', term, addedAt: 0 })
      return writer.take().length
    })
    expect(sizes).toEqual([36, 6, 6])
  })

  it("the flight recorder's serializer still round-trips values after its tables for deduplicating strings and object keys are full", {
    tags: 'slow',
  }, () => {
    const values = Array.from({ length: 4_100 }, (_, at) => ({ [`name ${at}`]: `text ${at}` }))
    expect(roundTrip([...values, ...values])).toEqual([...values, ...values])
  })

  it('redacting a flight recording replaces byte arrays with zeros of the same length, except for cluster configurations and digests', () => {
    const data = Uint8Array.of(1, 2, 3)
    const zeros = new Uint8Array(3)
    expect(
      roundTrip(
        [
          { type: 'propose', commands: [data] },
          {
            type: 'appendEntries',
            entries: [
              { type: 'command', data },
              { type: 'configuration', data },
              { type: 'noop', data },
            ],
          },
          { chunk: data, digest: data },
        ],
        true,
      ),
    ).toEqual([
      { type: 'propose', commands: [zeros] },
      {
        type: 'appendEntries',
        entries: [
          { type: 'command', data: zeros },
          { type: 'configuration', data },
          { type: 'noop', data: zeros },
        ],
      },
      { chunk: zeros, digest: data },
    ])
  })

  it('PlainWriter rejects cycles and values that are not plain data', () => {
    const cycle: { self?: unknown } = {}
    cycle.self = cycle
    expect(() => roundTrip([cycle])).toThrow('deeper than 32')
    expect(() => roundTrip([{ big: 1n }])).toThrow('a bigint is not plain data')
  })

  it("the flight recorder's deserializer throws on truncated input instead of reading past the end", () => {
    const writer = new PlainWriter(false)
    writer.value({ type: 'text', list: [1, 2.5, 'x'.repeat(100)], bytes: new Uint8Array(9), map: new Map([[1, 2]]) })
    const bytes = writer.take()
    for (let length = 0; length < bytes.length; length++) {
      const reader = new PlainReader()
      reader.open(bytes.subarray(0, length))
      expect(() => reader.value()).toThrow(TypeError)
    }
  })
})

function withoutNegativeZero(value: unknown): unknown {
  if (value === 0) return 0
  if (value instanceof Set) return new Set([...value].map(withoutNegativeZero))
  if (value instanceof Map) {
    return new Map([...value].map(([key, item]) => [withoutNegativeZero(key), withoutNegativeZero(item)]))
  }
  if (Array.isArray(value)) return value.map(withoutNegativeZero)
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return value
  return Object.fromEntries(Object.entries(value).map(([name, item]) => [name, withoutNegativeZero(item)]))
}
