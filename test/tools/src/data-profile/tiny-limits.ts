// Limits that a few dozen commands reach.
import type { StateLimits } from '../../../../dist/cluster/state/budgets.js'

export const TINY_LIMITS: StateLimits = {
  mapBytes: 700,
  sessionBytes: 3_000,
  cacheBytes: 2_000,
  rateLimitBytes: 4_000,
  jobs: 8,
  jobBytes: 1_500,
  doneJobBytes: 1_500,
  memoryBytes: 30_000,
}
