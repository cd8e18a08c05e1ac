// Trials of Redis Cluster clients that discover the other nodes with TLS and a password enabled.
import { Cluster } from 'ioredis'
import { createCluster } from 'redis'
import { writeKeys } from '../key-writer.js'
import { packageVersion } from '../package-version.js'
import type { Trial } from '../trial.js'
import { TrialCluster, type KeyWriter } from '../trial-cluster.js'
import { redisPyVersion, writeWithPython } from './redis-py.js'

interface Connected {
  readonly writing: KeyWriter
  readonly close: () => void
}

interface Login {
  readonly cluster: TrialCluster
  readonly ports: readonly number[]
  readonly ca: string
  readonly password: string
}

const tried = 'cluster over TLS with a password: each node killed in turn'

/** Runs a trial against a dedicated secure cluster. */
async function run(connect: (login: Login) => Promise<Connected>): Promise<string> {
  const cluster = await TrialCluster.start(true)
  const { authority: ca = '', password = '' } = cluster.security ?? {}
  try {
    const { writing, close } = await connect({ cluster, ports: cluster.ports, ca, password })
    try {
      return await cluster.killEach(writing)
    } finally {
      close()
      await writing.end()
    }
  } finally {
    await cluster.stop()
  }
}

export const SECURE: readonly Trial[] = [
  {
    library: 'ioredis',
    version: () => packageVersion('ioredis'),
    tried,
    run: () =>
      run(async ({ ports, ca, password }) => {
        const nodes = ports.map((port) => ({ host: '127.0.0.1', port }))
        const client = new Cluster(nodes, { redisOptions: { password, tls: { ca } } })
        client.on('error', () => {})
        return { writing: writeKeys('tls', (key, value) => client.set(key, value)), close: () => client.disconnect() }
      }),
  },
  {
    library: 'node-redis',
    version: () => packageVersion('redis'),
    tried,
    run: () =>
      run(async ({ ports, ca, password }) => {
        const client = createCluster({
          rootNodes: ports.map((port) => ({ url: `rediss://127.0.0.1:${port}` })),
          defaults: { password, socket: { tls: true, ca } },
          topologyRefreshOnReconnectionAttemptStrategy: 500,
        })
        client.on('error', () => {})
        await client.connect()
        return { writing: writeKeys('tls', (key, value) => client.set(key, value)), close: () => client.destroy() }
      }),
  },
  {
    library: 'redis-py, RESP3',
    version: redisPyVersion,
    tried,
    run: () => run(async ({ cluster }) => ({ writing: await writeWithPython(3, cluster), close: () => {} })),
  },
]
