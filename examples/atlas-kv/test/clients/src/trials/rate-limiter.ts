// Trial of rate-limiter-flexible: all servers consume points from one shared limit.
import { Redis } from 'ioredis'
import { RateLimiterRedis, RateLimiterRes } from 'rate-limiter-flexible'
import { packageVersion } from '../package-version.js'
import { expectEqual, type Trial } from '../trial.js'

const POINTS = 10
const ASKED = 30

export const RATE_LIMITER: readonly Trial[] = [
  {
    library: 'rate-limiter-flexible',
    version: () => packageVersion('rate-limiter-flexible'),
    tried: `${POINTS} of ${ASKED} at once through three nodes, the leader killed`,
    async run(cluster) {
      const take = async (clients: readonly Redis[], keyPrefix: string): Promise<void> => {
        const limiters = clients.map(
          (storeClient) => new RateLimiterRedis({ storeClient, keyPrefix, points: POINTS, duration: 60 }),
        )
        const consume = (limiter: RateLimiterRedis): Promise<string> =>
          limiter.consume('user').then(
            () => 'taken',
            (reason: unknown) => (reason instanceof RateLimiterRes ? 'refused' : String(reason)),
          )
        const rounds = Array.from({ length: ASKED / clients.length }, () => limiters.map(consume))
        const answers = await Promise.all(rounds.flat())
        expectEqual(answers.filter((answer) => answer === 'taken').length, POINTS, 'points that were taken')
        expectEqual(answers.filter((answer) => answer === 'refused').length, ASKED - POINTS, 'points that were refused')
      }
      const clients = cluster.ports.map((port) => new Redis({ port }))
      const survivor = new Redis({ port: await cluster.followerPort() })
      try {
        await take(clients, 'limit-1')
        // Disconnect first, because one of these clients is attached to the leader that is about to be killed.
        for (const client of clients) client.disconnect()
        await cluster.withoutLeader(() => take([survivor], 'limit-2'))
        return `${POINTS} taken, ${ASKED - POINTS} refused, twice`
      } finally {
        for (const client of [...clients, survivor]) client.disconnect()
      }
    },
  },
]
