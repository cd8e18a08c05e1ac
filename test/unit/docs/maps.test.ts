// Checks the documented limits of replicated maps against the code.
import { expect, it } from 'vitest'
import { HISTORY_BYTES } from '../../../src/cluster/state/maps/history.js'
import { MAP_LIMITS, MAX_EXPIRIES_PER_ENTRY } from '../../../src/cluster/state/maps/limits.js'
import { namesIn, numbersIn, tablesOf, tableWith } from './pages.js'

const PAGE = 'docs/reference/limits.md'

it.each([
  ['maps', MAP_LIMITS.bytes],
  ['mapNames', MAP_LIMITS.maps],
  ['ephemeral', MAP_LIMITS.keysOfProcess],
])('limits.md gives the limit of `%s` as %i', (name, limit) => {
  const row = tablesOf(PAGE)
    .flat()
    .find(([first]) => namesIn(first).includes(name))
  expect(numbersIn(row?.join(' '))[0]).toBe(limit)
})

it("limits.md lists the limits of a map's values, keys, expirations and history", () => {
  const listed = tableWith(PAGE, 'ephemeral').map(([, limit]) => numbersIn(limit)[0])
  const limits = [MAP_LIMITS.valueBytes, MAP_LIMITS.keys, MAX_EXPIRIES_PER_ENTRY, HISTORY_BYTES]
  // These rows have no name from the code, and two limits may be equal, so each needs a row of its own.
  for (const limit of limits) {
    expect(listed).toContain(limit)
    listed.splice(listed.indexOf(limit), 1)
  }
})
