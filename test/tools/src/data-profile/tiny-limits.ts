// Budget limits that are small enough for a few dozen commands to reach.
import type { StateLimits } from '../../../../dist/cluster/state/budgets.js'
import type { SimulationRandom } from '../../../../dist/testing/base/prng.js'

const TINY_LIMITS: StateLimits = {
  mapBytes: 1_024,
  sessionBytes: 3_000,
  cacheBytes: 2_000,
  rateLimitBytes: 4_000,
  jobs: 8,
  jobBytes: 1_500,
  doneJobBytes: 1_500,
  memoryBytes: 30_000,
}

/** Draws a random subset of the tiny limits, so that runs cover every combination of full budgets. */
export function drawTinyLimits(random: SimulationRandom): Partial<StateLimits> {
  // Draw the memory limit least often, because full memory refuses nearly every write.
  const chosen = Object.entries(TINY_LIMITS).filter(([name]) => random.chance(name === 'memoryBytes' ? 0.35 : 0.75))
  return Object.fromEntries(chosen.map(([name, limit]) => [name, limit * random.pick([1, 1, 2])]))
}
