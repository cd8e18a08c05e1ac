// A `secondaryStorage` for Better Auth 1.7. Each read first waits for `cluster.sync()`, so no process misses a logout
// or the use of a one-time token. As a result, reads fail while no majority is reachable.
import { rateLimitStore } from 'helios-raft/cluster'

export function authStorage(cluster) {
  const map = cluster.map('auth')
  const counters = rateLimitStore(cluster, 'auth')
  const entryOf = async (key) => {
    await cluster.sync()
    const entry = map.entryOf(key)
    return entry?.expiresAt <= Date.now() ? undefined : entry
  }
  return {
    get: async (key) => (await entryOf(key))?.value ?? null,
    set: (key, value, seconds) => map.set(key, value, seconds > 0 ? { ttlMs: seconds * 1_000 } : {}),
    delete: async (key) => void (await map.delete(key)),
    async getAndDelete(key) {
      const entry = await entryOf(key)
      // The delete is conditional on the entry's version, so only one of several concurrent callers gets the value.
      return entry && (await map.delete(key, { ifVersion: entry.version })) ? entry.value : null
    },
    async increment(key, seconds) {
      // With `blockMs`, processes reserve no hits in advance, so the returned count is exact.
      const windowMs = seconds * 1_000
      return (await counters.take(key, { limit: Number.MAX_SAFE_INTEGER, windowMs, blockMs: windowMs })).hits
    },
  }
}
