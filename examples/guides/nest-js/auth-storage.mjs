// A `secondaryStorage` for Better Auth 1.7. Each read waits for `sync`, so every process sees a logout or a used one-time
// token, and reads fail without a majority.
import { rateLimitStore } from 'helios-raft/cluster'

export function authStorage(cluster) {
  const map = cluster.map('auth')
  const counters = rateLimitStore(cluster, 'auth', { failOpen: false })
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
      // Of several concurrent callers, only one deletes this version.
      return entry && (await map.delete(key, { ifVersion: entry.version })) ? entry.value : null
    },
    async increment(key, seconds) {
      // blockMs makes the count exact.
      const windowMs = seconds * 1_000
      return (await counters.take(key, { limit: Number.MAX_SAFE_INTEGER, windowMs, blockMs: windowMs })).hits
    },
  }
}
