// How a combined version is divided among the parts.
import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { Part } from '../../../src/state-machines/part.js'
import { VersionOrder } from '../../../src/state-machines/version-order.js'

const BASELINE = 6

function partOf(name: string, version: number, wantedVersion = version): Part {
  return new Part(name, { version, wantedVersion, apply() {}, async *snapshot() {}, async restore() {} }, false)
}

/** Returns each part's version under a combined version. The library's part comes first, if there is one. */
function divide(version: number, newest: readonly number[], library?: Part): number[] {
  const parts = [...(library === undefined ? [] : [library]), ...newest.map((each, at) => partOf(`p${at}`, each))]
  const order = new VersionOrder(
    parts,
    null,
    library === undefined ? null : { part: library, baselineVersion: BASELINE },
  )
  library?.follow(1)
  return parts.map(order.versionsAt(version))
}

it.each([
  [3, [1, 0]],
  [5, [3, 0]],
  [8, [6, 1]],
  [9, [6, 2]],
  [10, [6, 3]],
])("combined version %i counts the library's part up to its baseline before another part", (version, expected) => {
  expect(divide(version, [3], partOf('library', BASELINE))).toEqual(expected)
})

it("a version of the library's part above the baseline is not counted before it is requested", () => {
  const library = partOf('library', BASELINE + 1, 1)
  const orders = partOf('orders', 2)
  expect(divide(9, [2], library)).toEqual([BASELINE, 2])
  expect(
    new VersionOrder([library, orders], null, { part: library, baselineVersion: BASELINE }).initialVersion(Infinity),
  ).toBe(9)
  expect(divide(10, [2], partOf('library', BASELINE + 1))).toEqual([BASELINE + 1, 2])
})

it("a version that other members have spent on an upgrade doesn't prove that they have a new part", () => {
  // A member with only the first part, at version 2, wants 4 before the baseline is requested.
  expect(divide(4, [2, 1], partOf('library', BASELINE, 1))).toEqual([1, 1, 0])
})

it("a version that this program doesn't want yet may be what other members count, so it proves no new part", () => {
  const library = partOf('library', BASELINE)
  const added = partOf('added', 2)
  const order = new VersionOrder([library, partOf('orders', 2, 1), added], null, {
    part: library,
    baselineVersion: BASELINE,
  })
  expect(order.versionsAt(9)(added)).toBe(0)
})

it('a part that is in use rises only once the combined version covers every upgrade', () => {
  const library = partOf('library', BASELINE)
  const orders = partOf('orders', 3)
  library.follow(BASELINE)
  orders.follow(1)
  const order = new VersionOrder([library, orders], null, { part: library, baselineVersion: BASELINE })
  expect([9, 10].map((version) => order.versionsAt(version)(orders))).toEqual([1, 3])
})

it('without a part of the library, no part rises before the combined version covers every upgrade', () => {
  expect([3, 4].map((version) => divide(version, [3]))).toEqual([[0], [3]])
})

it('a later program never activates a version or part that an earlier program with that combined version lacks', async () => {
  const part = fc.record({ earlier: fc.nat(4), added: fc.nat(3) }).filter(({ earlier, added }) => earlier + added > 0)
  await fc.assert(
    fc.property(fc.array(part, { minLength: 1, maxLength: 4 }), fc.nat(8), fc.boolean(), (parts, held, hasLibrary) => {
      const newest = parts.map(({ earlier, added }) => earlier + added)
      const sum = parts.reduce((total, { earlier }) => total + earlier, hasLibrary ? 1 + BASELINE : 1)
      const versions = divide(Math.max(1, sum - held), newest, hasLibrary ? partOf('library', BASELINE) : undefined)
      for (const [at, version] of versions.slice(-parts.length).entries()) {
        expect(version).toBeLessThanOrEqual(parts[at]!.earlier)
      }
    }),
  )
})
