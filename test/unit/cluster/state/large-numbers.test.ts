// Job ids and digests convert large numbers to text in two halves. Nodes of different releases compare both, so the
// result must equal that of the plain conversion.
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { Fingerprint } from '../../../../src/cluster/state/fingerprint.js'
import { idOf } from '../../../../src/cluster/state/queues/job.js'

const nearMultipleOf = (half: number): fc.Arbitrary<number> =>
  fc
    .tuple(fc.integer({ min: 1, max: Math.floor(Number.MAX_SAFE_INTEGER / half) - 1 }), fc.integer({ min: -2, max: 2 }))
    .map(([times, off]) => times * half + off)

function fingerprintOf(...fields: readonly (string | number)[]): string {
  const fingerprint = new Fingerprint()
  fingerprint.add(...fields)
  return fingerprint.text
}

test("a generated job id is the job's number written in base 36", async () => {
  const numbers = fc.oneof(fc.nat(), fc.maxSafeNat(), nearMultipleOf(36 ** 5))
  await fc.assert(
    fc.property(numbers, (number) => void expect(idOf(number)).toBe(number.toString(36))),
    { numRuns: 1_000 },
  )
})

test('the state checksum hashes a numeric field to the same value as that number written as a string', async () => {
  const field = fc.oneof(fc.string(), fc.nat(), fc.maxSafeInteger(), fc.double(), nearMultipleOf(1e8))
  await fc.assert(
    fc.property(
      fc.array(field),
      (fields) => void expect(fingerprintOf(...fields)).toBe(fingerprintOf(fields.join('\u0000'))),
    ),
    { numRuns: 1_000 },
  )
  expect(fingerprintOf('mails', 1_766_000_000_000_007, 3)).toBe('8b3bdcf4')
})
