// Trials of node-redis, in standalone and Redis Cluster mode.
import { createClient, createCluster, WatchError } from 'redis'
import { countUnderKills } from '../increment-checker.js'
import { writeKeys } from '../key-writer.js'
import { packageVersion } from '../package-version.js'
import { expectEqual, type Trial } from '../trial.js'

const library = 'node-redis'
const version = (): string => packageVersion('redis')
const url = (port: number): string => `redis://127.0.0.1:${port}`

async function clusterClient(ports: readonly number[]) {
  const client = createCluster({
    rootNodes: ports.map((port) => ({ url: url(port) })),
    topologyRefreshOnReconnectionAttemptStrategy: 500,
  })
  client.on('error', () => {})
  await client.connect()
  return client
}

export const NODE_REDIS: readonly Trial[] = [
  {
    library,
    version,
    tried: 'a value, a transaction and WATCH on each node',
    async run({ ports }) {
      for (const port of ports) {
        const client = await createClient({ url: url(port) }).connect()
        const other = await createClient({ url: url(port) }).connect()
        try {
          expectEqual(await client.set('node-redis:a', '1', { EX: 100 }), 'OK', 'SET')
          expectEqual(await client.multi().incr('node-redis:a').get('node-redis:a').exec(), [2, '2'], 'a transaction')
          await client.watch('node-redis:a')
          await other.set('node-redis:a', 'theirs')
          const refused = await client
            .multi()
            .set('node-redis:a', 'mine')
            .exec()
            .catch((error: unknown) => error instanceof WatchError)
          expectEqual(refused, true, 'whether a transaction is refused whose watched key another client has changed')
        } finally {
          client.destroy()
          other.destroy()
        }
      }
      return `${ports.length} nodes`
    },
  },
  {
    library,
    version,
    tried: 'createCluster: each node killed in turn',
    async run(cluster) {
      const client = await clusterClient(cluster.ports)
      const writing = writeKeys('node-redis-cluster', (key, value) => client.set(key, value))
      try {
        return await cluster.killEach(writing)
      } finally {
        client.destroy()
        await writing.end()
      }
    },
  },
  {
    library,
    version,
    tried: 'createCluster: INCR under kills, by default',
    async run(cluster) {
      const client = await clusterClient(cluster.ports)
      const way = { prefix: library, repeats: false, increment: (key: string) => client.incr(key) }
      return await countUnderKills(cluster, way).finally(() => client.destroy())
    },
  },
]
