// Generates cluster shapes: size, timings and limits. Shrinks towards few voters and the default options.
import { checkGivenKeys } from '../../base/option-checks.js'
import { RaftError } from '../../base/errors.js'
import type { Limits } from '../../node/options/limits.js'
import { MAX_VOTERS } from '../cluster/cluster-shape.js'
import type { ClusterShape } from '../cluster/fault-plan.js'
import { checkRange } from '../base/constraints.js'
import { type Arbitrary, type FastCheck, fastCheckFor } from '../base/fast-check.js'

/** Options of `arbCluster`. */
export interface ClusterConstraints {
  /** Inclusive range for the number of voters, within 1 to 7. @defaultValue [1, 5] */
  voters?: readonly [min: number, max: number] | undefined
  /** Inclusive range for the number of learners. A cluster has at most 7 nodes in total. @defaultValue [0, 0] */
  learners?: readonly [min: number, max: number] | undefined
}

/** Valid pairs of election timeout and heartbeat interval. The first, empty one leaves both at their defaults. */
const TIMINGS = [
  {},
  { electionTimeoutMs: 150, heartbeatIntervalMs: 50 },
  { electionTimeoutMs: 300, heartbeatIntervalMs: 75 },
  { electionTimeoutMs: 1000, heartbeatIntervalMs: 200 },
] as const

/**
 * Generates cluster shapes for `simulate` and `SimulatedCluster`. Small limits are frequent, so that windows fill and
 * batches split even in a short run.
 *
 * @throws RaftError RAFT_INVALID_OPTION if a constraint is invalid, or fast-check is not installed
 */
export function arbCluster(constraints: ClusterConstraints = {}): Arbitrary<ClusterShape> {
  const fc = fastCheckFor('arbCluster')
  checkGivenKeys(constraints, ['voters', 'learners'], 'constraint of arbCluster')
  const voters = checkRange('voters', constraints.voters ?? [1, 5], { min: 1, max: MAX_VOTERS })
  const learners = checkRange('learners', constraints.learners ?? [0, 0], { min: 0, max: MAX_VOTERS })
  if (voters.max + learners.min > MAX_VOTERS) {
    const message = `voters up to ${voters.max} and learners from ${learners.min} are too many: a cluster has at most ${MAX_VOTERS} nodes`
    throw new RaftError('RAFT_INVALID_OPTION', message)
  }
  const sizes = fc.tuple(fc.integer(voters), fc.integer(learners))
  return fc.tuple(sizes, fc.constantFrom(...TIMINGS), arbLimits(fc)).map(([[count, more], timings, limits]) => {
    const given = Object.keys(limits).length === 0 ? {} : { limits }
    return { voters: count, learners: Math.min(more, MAX_VOTERS - count), options: { ...timings, ...given } }
  })
}

/** Generates limits that are each either small or left at the default. Shrinks towards the defaults. */
function arbLimits(fc: FastCheck): Arbitrary<Limits> {
  const small = (...values: readonly number[]): Arbitrary<number | undefined> => fc.constantFrom(undefined, ...values)
  return fc
    .record({
      appendEntries: small(1, 2, 8),
      appendBytes: small(64, 1024),
      inflightMessages: small(1, 2, 4),
      inflightBytes: small(256, 4096),
    })
    .map((limits) => Object.fromEntries(Object.entries(limits).filter(([, value]) => value !== undefined)))
}
