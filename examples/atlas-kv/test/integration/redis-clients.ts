// Cluster clients that keep retrying while their node is down, and that a test closes together.
import { Redis } from 'ioredis'
import type { AtlasCluster } from './atlas-process.js'

const clients: Redis[] = []

export function connect(cluster: AtlasCluster, id: string): Redis {
  const client = new Redis({ host: '127.0.0.1', port: cluster.node(id).resp, retryStrategy: () => 20 })
  client.on('error', () => {})
  clients.push(client)
  return client
}

/** For afterEach. */
export function disconnect(): void {
  for (const client of clients.splice(0)) client.disconnect()
}
