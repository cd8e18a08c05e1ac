// Rate limits that all processes share, in Express, in Fastify and without a framework.
import fastifyRateLimit from '@fastify/rate-limit'
import { rateLimit } from 'express-rate-limit'
import { rateLimitStore } from 'helios-raft/cluster'

export function inExpress(app, cluster) {
  app.use(rateLimit({ store: rateLimitStore(cluster, 'api'), limit: 100, windowMs: 60_000 }))
}

export async function inFastify(app, cluster) {
  await app.register(fastifyRateLimit, { store: rateLimitStore(cluster, 'api'), max: 100, timeWindow: 60_000 })
}

/** Without a framework. */
export function loginGuard(cluster) {
  const attempts = rateLimitStore(cluster, 'logins')
  return async (user) => (await attempts.take(user, { limit: 5, windowMs: 900_000 })).allowed
}
