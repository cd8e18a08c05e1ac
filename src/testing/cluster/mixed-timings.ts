// Chooses the election timeout and heartbeat interval for each start of a simulated node: the cluster's values, or
// random ones if `mixesTimings` is set. Mixed values test that a voter withholds its vote for the leader's whole lease,
// even if its own timeout is shorter (H117).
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
  // With these factors, every node's heartbeat interval stays below every node's election timeout, even with clock
  // drift.
  const ownMs = electionTimeoutMs * random.pick([0.5, 0.75, 1, 1, 1.5])
  return { electionTimeoutMs: ownMs, heartbeatIntervalMs: ownMs / 4 }
}
