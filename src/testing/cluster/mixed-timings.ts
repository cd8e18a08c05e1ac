// The timings of one incarnation of a simulated node: the cluster's or, with `mixesTimings`, freshly drawn ones. A
// voter that promised to wait out a leader's timeout must do so regardless of its own timeout (H117).
import { DEFAULTS } from '../../node/options/options.js'
import type { SimulationRandom } from '../base/prng.js'

interface Timings {
  readonly electionTimeoutMs: number
  readonly heartbeatIntervalMs: number
}

export function timingsOf(
  options: { readonly [Key in keyof Timings]: number | undefined } & { readonly mixesTimings: boolean },
  random: SimulationRandom,
): Timings {
  const { mixesTimings } = options
  const { electionTimeoutMs = DEFAULTS.electionTimeoutMs, heartbeatIntervalMs = DEFAULTS.heartbeatIntervalMs } = options
  if (!mixesTimings) return { electionTimeoutMs, heartbeatIntervalMs }
  // Even the longest heartbeat interval is shorter than the shortest timeout, drift included.
  const ownMs = electionTimeoutMs * random.pick([0.5, 0.75, 1, 1, 1.5])
  return { electionTimeoutMs: ownMs, heartbeatIntervalMs: ownMs / 4 }
}
