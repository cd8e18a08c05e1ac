// All trials, in the order of the results table.
import type { Trial } from './trial.js'
import { IOREDIS } from './trials/ioredis.js'
import { KEYV } from './trials/keyv.js'
import { LOCKS } from './trials/locks.js'
import { NODE_REDIS } from './trials/node-redis.js'
import { PROXY } from './trials/proxy.js'
import { RATE_LIMITER } from './trials/rate-limiter.js'
import { REDIS_CLI } from './trials/redis-cli.js'
import { REDIS_PY } from './trials/redis-py.js'
import { SECURE } from './trials/secure.js'
import { WEB } from './trials/web.js'

export const TRIALS: readonly Trial[] = [
  ...IOREDIS,
  ...NODE_REDIS,
  ...REDIS_PY,
  ...LOCKS,
  ...RATE_LIMITER,
  ...WEB,
  ...KEYV,
  ...REDIS_CLI,
  PROXY,
  ...SECURE,
]
