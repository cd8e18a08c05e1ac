// Trials of ioredis, in standalone and Redis Cluster mode.
import { randomUUID } from 'node:crypto'
import { Cluster, type ClusterOptions, Redis } from 'ioredis'
import { countUnderKills } from '../increment-checker.js'
import { writeKeys } from '../key-writer.js'
import { packageVersion } from '../package-version.js'
import { expectEqual, type Trial } from '../trial.js'

const library = 'ioredis'
const version = (): string => packageVersion('ioredis')

/** The idempotent INCR script from docs/answers.md. */
const INCR_ONCE = `
local seen = redis.call('get', KEYS[2])
if seen then return tonumber(seen) end
local count = redis.call('incr', KEYS[1])
redis.call('set', KEYS[2], count, 'EX', 600)
return count`

interface IncrementStrategy {
  readonly options: Pick<ClusterOptions, 'retryDelayOnFailover'>
  readonly repeats: boolean
  increment(client: Cluster, key: string): Promise<unknown>
}

const incr: IncrementStrategy['increment'] = (client, key) => client.incr(key)

function counter(how: string, { options, repeats, increment }: IncrementStrategy): Trial {
  return {
    library,
    version,
    tried: `Cluster: INCR under kills, ${how}`,
    async run(cluster) {
      const nodes = cluster.ports.map((port) => ({ host: '127.0.0.1', port }))
      const client = new Cluster(nodes, options).on('error', () => {})
      const way = { prefix: `ioredis ${how}`, repeats, increment: (key: string) => increment(client, key) }
      return await countUnderKills(cluster, way).finally(() => client.disconnect())
    },
  }
}

export const IOREDIS: readonly Trial[] = [
  {
    library,
    version,
    tried: 'a value, a pipeline and a transaction on each node',
    async run({ ports }) {
      for (const port of ports) {
        const client = new Redis({ port })
        try {
          expectEqual(await client.set('ioredis:a', '1', 'EX', 100), 'OK', 'SET')
          const replies = await client.pipeline().incr('ioredis:a').get('ioredis:a').exec()
          expectEqual(
            replies,
            [
              [null, 2],
              [null, '2'],
            ],
            'a pipeline',
          )
          const results = await client.multi().append('ioredis:a', '0').strlen('ioredis:a').exec()
          expectEqual(
            results,
            [
              [null, 2],
              [null, 2],
            ],
            'a transaction',
          )
        } finally {
          client.disconnect()
        }
      }
      return `${ports.length} nodes`
    },
  },
  {
    library,
    version,
    tried: 'Cluster: each node killed in turn',
    async run(cluster) {
      const client = new Cluster(cluster.ports.map((port) => ({ host: '127.0.0.1', port })))
      client.on('error', () => {})
      const writing = writeKeys('ioredis-cluster', (key, value) => client.set(key, value))
      try {
        return await cluster.killEach(writing)
      } finally {
        client.disconnect()
        await writing.end()
      }
    },
  },
  counter('by default', { options: {}, repeats: true, increment: incr }),
  counter('retryDelayOnFailover: 0', { options: { retryDelayOnFailover: 0 }, repeats: false, increment: incr }),
  counter('by a script with an id', {
    options: {},
    repeats: false,
    increment: (client, key) => client.eval(INCR_ONCE, 2, key, `${key}:${randomUUID()}`),
  }),
]
