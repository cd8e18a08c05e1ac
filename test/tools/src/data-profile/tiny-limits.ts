// Limits that a few dozen commands reach.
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

/** Returns some of the limits, so that they bind in all combinations. */
export function drawTinyLimits(random: SimulationRandom): Partial<StateLimits> {
  // Full memory refuses nearly everything, so it is the rarest.
  const chosen = Object.entries(TINY_LIMITS).filter(([name]) => random.chance(name === 'memoryBytes' ? 0.35 : 0.75))
  return Object.fromEntries(chosen.map(([name, limit]) => [name, limit * random.pick([1, 1, 2])]))
}
