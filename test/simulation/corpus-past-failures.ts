// The part of the corpus that is kept by hand: seeds that once failed. They have no titles, because any change of
// timing turns a seed into a different run.
import type { Profile } from '../tools/src/swarm/swarm.js'

interface SavedSeed {
  readonly profile: Profile
  readonly seed: bigint
  readonly like?: bigint
}

export const PAST_FAILURES: readonly SavedSeed[] = [
  { profile: 'default', seed: 1_000_044_161n, like: 1_000_034_460n },
  { profile: 'default', seed: 2775n },
  { profile: 'divergence', seed: 1_000_015_612n },
  { profile: 'divergence', seed: 1_000_043_332n },
  { profile: 'liveness', seed: 2048n },
  { profile: 'liveness', seed: 1_000_021_832n },
  { profile: 'liveness', seed: 1_000_036_421n, like: 1_000_036_406n },
  { profile: 'liveness', seed: 1_000_039_111n, like: 1_000_036_406n },
  { profile: 'snapshots', seed: 1_000_030_079n, like: 1_000_029_856n },
  { profile: 'membership', seed: 2n },
  { profile: 'membership', seed: 21n },
  { profile: 'membership', seed: 27n },
  { profile: 'membership', seed: 90n },
  { profile: 'membership', seed: 1608n },
  { profile: 'membership', seed: 2852n },
  { profile: 'membership', seed: 5_000_000_787n, like: 5_000_000_702n },
  { profile: 'storage', seed: 32n },
  { profile: 'storage', seed: 2390n },
  { profile: 'sessions', seed: 220n },
  { profile: 'sessions', seed: 1940n },
  { profile: 'sessions', seed: 2733n },
  { profile: 'sessions', seed: 1_000_010_206n },
  { profile: 'tcp', seed: 1_000_001_671n, like: 1_000_001_598n },
  { profile: 'lease', seed: 105n },
  { profile: 'lease', seed: 293n },
  { profile: 'lease', seed: 333n },
  { profile: 'disk', seed: 33n },
  { profile: 'disk', seed: 63n },
  { profile: 'disk', seed: 114n },
  { profile: 'disk', seed: 239n },
  { profile: 'disk', seed: 357n },
  { profile: 'disk', seed: 1_000_010_340n },
  { profile: 'disk', seed: 9_000_009_189n, like: 9_000_009_120n },
  { profile: 'cluster', seed: 77n },
  { profile: 'cluster', seed: 226n },
  { profile: 'cluster', seed: 1301n },
  { profile: 'cluster', seed: 3428n },
  { profile: 'data', seed: 216n },
  { profile: 'deployments', seed: 3495n },
  { profile: 'deployments', seed: 6510n },
  { profile: 'deployments', seed: 7301n },
  { profile: 'deployments', seed: 11_000_007_930n },
  { profile: 'churn', seed: 90n },
  { profile: 'churn', seed: 191n },
  { profile: 'level', seed: 26n },
  { profile: 'level', seed: 44n },
  { profile: 'transactions', seed: 101n },
  { profile: 'transactions', seed: 386n },
  { profile: 'transactions', seed: 447n },
  { profile: 'transactions', seed: 2142n },
]
