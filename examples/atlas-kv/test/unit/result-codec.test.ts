// How the session table stores command results.
import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import type { KvResult } from '../../src/state-machine/command.js'
import { kvResultCodec } from '../../src/state-machine/result-codec.js'

const failure = fc
  .constantFrom('notInteger', 'overflow', 'expiryOutOfRange')
  .map((name) => ({ failure: name }) as const)
const single = fc.oneof(
  fc.constantFrom<KvResult[]>('OK', null, -(2n ** 63n), 2n ** 63n - 1n),
  fc.maxSafeInteger(),
  fc.bigInt({ min: 2n ** 53n, max: 2n ** 63n - 1n }),
  fc.uint8Array(),
  failure,
  fc.record(
    {
      digest: fc.uint8Array({ minLength: 32, maxLength: 32 }),
      result: fc.oneof(fc.constantFrom('OK' as const, null), fc.nat(), failure),
    },
    { noNullPrototype: true },
  ),
)

/** A transaction returns a list of results, in which KEYS contributes a nested list. */
const result = fc.oneof(single, fc.array(fc.oneof(single, fc.array(fc.uint8Array()))))

describe('kvResultCodec', () => {
  it('a result of -0 is encoded as 0, so that its size is the same in every release', () => {
    expect([...kvResultCodec.encode([-0])]).toEqual([0x91, 0])
  })

  it('every key-value command result keeps its value and type when encoded and decoded', async () => {
    await fc.assert(
      fc.property(result, (value) => {
        const decoded = kvResultCodec.decode(kvResultCodec.encode(value))
        expect(decoded).toStrictEqual(value)
        // A Buffer would be a different value on another platform.
        expect(Buffer.isBuffer(decoded)).toBe(false)
      }),
    )
  })
})
