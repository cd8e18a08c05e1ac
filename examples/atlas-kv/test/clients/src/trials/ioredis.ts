// ioredis with one address, and as a client of a Redis Cluster.
import { Cluster, Redis } from 'ioredis'
import { writeKeys } from '../key-writer.js'
import { packageVersion } from '../package-version.js'
import { expectEqual, type Trial } from '../trial.js'

const library = 'ioredis'
const version = (): string => packageVersion('ioredis')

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
]
