// A short comparison with classic-level. test/integration/abstract-level/classic-level.long.test.ts runs a long one.
// @module-tag slow
import { Level } from 'level'
import { expect, it } from 'vitest'
import { compareLevels } from '../../support/level-comparison.js'
import { Driver } from '../../support/level-driver.js'
import { tempDirectory } from '../../support/temp-directory.js'

it.each([
  [1, 'linearizable'],
  [2, 'local'],
] as const)(
  'random calls of seed %i have the same results on classic-level and on a ReplicatedLevel with %s reads',
  async (seed, consistency) => {
    const driver = await Driver.open()
    const counts = await compareLevels({
      seed,
      callCount: 600,
      classic: (encodings) => new Level(tempDirectory(), encodings),
      replicated: (encodings) => driver.level('db', { ...encodings, consistency }),
      between: (call) => call % 100 === 50 && driver.commit(),
    })
    expect([...counts.keys()]).toEqual(expect.arrayContaining(['batch.write', 'seek', 'clear', 'update', 'hook']))
    expect(driver.state.stats().openViews).toBe(0)
  },
)
