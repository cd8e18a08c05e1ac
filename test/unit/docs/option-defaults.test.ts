// Checks that the options reference lists every setting with its default.
import { expect, it } from 'vitest'
import { defaultReserveBytes } from '../../../src/base/volume-shares.js'
import { DEFAULT_LIMITS } from '../../../src/node/options/limits.js'
import { DEFAULTS } from '../../../src/node/options/options.js'
import { DEFAULT_SETTINGS, DEFAULT_TIMINGS, settingsOf } from '../../../src/node/options/settings.js'
import { SNAPSHOT_DEFAULTS } from '../../../src/node/options/snapshot-policy.js'
import { namesIn, numbersIn, tableWith } from './pages.js'

const PAGE = 'docs/reference/options.md'
const MIB = 1024 ** 2

const reserveBytes = (totalBytes: number): number => defaultReserveBytes({ freeBytes: 0, totalBytes })
const { storageStallMs, learnerBatchMs, electionTimeoutMs } = settingsOf(DEFAULT_SETTINGS)
const { limits, ...nodeDefaults } = DEFAULTS

/** A list stands for the numbers in a default that is a rule. */
const DOCUMENTED = {
  ...nodeDefaults,
  ...DEFAULT_TIMINGS,
  ...SNAPSHOT_DEFAULTS,
  ...limits,
  learnerBatchMs,
  // In election timeouts.
  storageStallMs: storageStallMs / electionTimeoutMs,
  // A percentage of the volume, and a maximum.
  diskReserveBytes: [reserveBytes(100 * MIB) / MIB, reserveBytes(1e6 * MIB)],
}

it.each(Object.entries(DOCUMENTED))('options.md gives the default of %s as %j', (option, value) => {
  const [, cell] = tableWith(PAGE, option).find(([first]) => namesIn(first).includes(option)) ?? []
  if (typeof value === 'boolean') expect(namesIn(cell)).toEqual([String(value)])
  else expect(numbersIn(cell)).toEqual([value ?? []].flat())
})

it.each([
  ['everyEntries', Object.keys(SNAPSHOT_DEFAULTS)],
  ['commandBytes', Object.keys({ ...DEFAULT_LIMITS, diskReserveBytes: null })],
])('the table of options.md that has %s lists the settings of its group, and no others', (option, names) => {
  const listed = tableWith(PAGE, option).flatMap(([first]) => namesIn(first))
  expect(listed.sort()).toEqual(names.toSorted())
})
