// Keeps heavy randomized tests in a plain `npm test`, which would otherwise have to leave them out as slow.
import { TestRunner } from 'vitest'

/** Returns how many inputs or seeds to try: all of them in a run that includes slow tests, as in CI, otherwise a fifth. */
export function sampleSize(full: number): number {
  return TestRunner.matchesTags(['slow']) ? full : Math.ceil(full / 5)
}
