// Checks that the options reference lists every setting with its default.
import { expect, it } from 'vitest'
import { defaultReserveBytes } from '../../../src/base/volume-shares.js'
import { DEFAULT_LIMITS } from '../../../src/node/options/limits.js'
import { DEFAULT_SETTINGS, DEFAULT_TIMINGS, settingsOf } from '../../../src/node/options/settings.js'
import { SNAPSHOT_DEFAULTS } from '../../../src/node/options/snapshot-policy.js'
import { read } from './references.js'

/** Returns the option and the default of each table row in one section of the page. */
function rowsOf(heading: string): readonly (readonly string[])[] {
  const [, section = ''] = read('docs/reference/options.md').split(`\n## ${heading}\n`)
  const rows = (section.split('\n## ')[0] ?? '').matchAll(/^\| `(\w+)` \| ([^|]+) \|/gm)
  return [...rows].map(([, option = '', usual = '']) => [option, usual])
}

/** Formats defaults as the tables do. */
function shown(defaults: object): readonly (readonly string[])[] {
  return Object.entries(defaults).map(([option, value]: [string, string | number | null]) => {
    if (typeof value === 'string') return [option, value]
    if (value === null) return [option, 'none']
    return [option, value % 1024 ** 2 === 0 ? `${value / 1024 ** 2} MiB` : value.toLocaleString('en-US')]
  })
}

const reserveMib = (volumeMib: number): number =>
  defaultReserveBytes({ freeBytes: 0, totalBytes: volumeMib * 1024 ** 2 }) / 1024 ** 2
const DEFAULT_RESERVE = `${reserveMib(100)}% of the volume, at most ${reserveMib(1e6)} MiB`

it.each([
  ['Snapshot policy', SNAPSHOT_DEFAULTS],
  ['Limits', { ...DEFAULT_LIMITS, diskReserveBytes: DEFAULT_RESERVE }],
])('the section "%s" of options.md lists every setting with its default, and no others', (heading, defaults) => {
  expect(rowsOf(heading).toSorted()).toEqual(shown(defaults).toSorted())
})

it('options.md lists every timing with its default', () => {
  const { storageStallMs, learnerBatchMs, electionTimeoutMs } = settingsOf(DEFAULT_SETTINGS)
  const stall = ['storageStallMs', `${storageStallMs / electionTimeoutMs} election timeouts`]
  const timings = [...shown({ ...DEFAULT_TIMINGS, learnerBatchMs }), stall]
  expect(rowsOf('RaftNodeOptions')).toEqual(expect.arrayContaining(timings))
})
