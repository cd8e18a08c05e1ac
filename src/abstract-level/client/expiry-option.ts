// The option `ttlMs` of a put.
import { refuse, show } from '../../base/option-checks.js'
import { MAX_TTL_MS } from '../limits.js'
import type { Pair } from '../write-command.js'

/**
 * Returns the write for a put.
 * @param keptExpiry - the expiry to use if `ttlMs` is not given, as in `Details`
 * @throws RaftError RAFT_INVALID_OPTION
 */
export function putOf(key: string, value: Buffer, ttlMs: unknown, keptExpiry = 0): Pair {
  const expiry = ttlMs === undefined || ttlMs === null ? keptExpiry : expiryOf(ttlMs)
  return expiry === 0 ? [key, value] : [key, value, { expiry, sizeBytes: value.length, offset: 0 }]
}

function expiryOf(ttlMs: unknown): number {
  if (ttlMs === Number.POSITIVE_INFINITY) return 0
  if (typeof ttlMs === 'number' && ttlMs > 0 && ttlMs <= MAX_TTL_MS) return Math.ceil(ttlMs)
  return refuse(
    `ttlMs is ${show(ttlMs)}: use a number of ms above 0 and up to ${MAX_TTL_MS}, or Infinity for no expiry`,
  )
}
