// ioredis clients that keep reconnecting while their node is down, and are all closed together after a test.
import { Redis } from 'ioredis'
import type { AtlasCluster } from './atlas-process.js'

const clients: Redis[] = []

export function connect(cluster: AtlasCluster, id: string): Redis {
  const client = new Redis({ host: '127.0.0.1', port: cluster.node(id).resp, retryStrategy: () => 20 })
  client.on('error', () => {})
  clients.push(client)
  return client
}

/** Disconnects all clients. Call it from `afterEach`. */
export function disconnect(): void {
  for (const client of clients.splice(0)) client.disconnect()
}
