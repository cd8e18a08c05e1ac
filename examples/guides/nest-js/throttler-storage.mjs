// A storage for @nestjs/throttler 6. It uses fixed rate-limit windows, like the Redis storage, whereas Nest's in-memory
// storage uses sliding windows.
import { rateLimitStore } from 'helios-raft/cluster'

export function throttlerStorage(cluster) {
  const store = rateLimitStore(cluster, 'throttler')
  return {
    async increment(key, windowMs, limit, blockDuration) {
      const blockMs = blockDuration > 0 ? blockDuration : undefined
      const { allowed, hits, leftMs } = await store.take(key, { limit, windowMs, blockMs })
      const seconds = Math.ceil(leftMs / 1_000)
      return { totalHits: hits, timeToExpire: seconds, isBlocked: !allowed, timeToBlockExpire: allowed ? 0 : seconds }
    },
  }
}
