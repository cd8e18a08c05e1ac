// Validates a user-supplied seed.
import { RaftError } from '../../base/errors.js'
import { show } from '../../base/option-checks.js'
import { MAX_SEED } from './prng.js'

/**
 * Validates a seed and returns it as a bigint.
 * @throws RaftError RAFT_INVALID_OPTION if it is not a whole number from 0 to 2^64 - 1
 */
export function resolveSeed(seed: number | bigint): bigint {
  const isWhole = typeof seed === 'bigint' || Number.isSafeInteger(seed)
  const resolved = isWhole ? BigInt(seed) : -1n
  if (resolved >= 0n && resolved <= MAX_SEED) return resolved
  throw new RaftError('RAFT_INVALID_OPTION', `seed is ${show(seed)}: use a whole number from 0 to ${MAX_SEED}`)
}
