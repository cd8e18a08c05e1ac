// Opens clusters the way applications do: over TCP, with data on disk.
import { consoleLogger } from 'helios-raft'
import { type Cluster, type ClusterOptions, openCluster } from 'helios-raft/cluster'
import { onTestFinished } from 'vitest'
import { tempDirectory } from '../../support/temp-directory.js'

const secret = 'known to the processes of these tests'

/**
 * Returns functions that start and stop cluster processes in a shared temporary directory. Any still open are closed
 * after the test.
 */
export function clusterOpener() {
  const directory = tempDirectory('helios-open-')
  const open = new Set<Cluster>()
  onTestFinished(async () => {
    await Promise.all([...open].map((cluster) => cluster.close()))
  })

  async function start(options: ClusterOptions) {
    const node = { electionTimeoutMs: 200, heartbeatIntervalMs: 40, logger: consoleLogger('silent') }
    const cluster = await openCluster({ directory, secret, node, aliveMs: 1_000, ...options })
    open.add(cluster)
    return cluster
  }

  async function stop(cluster: Cluster): Promise<void> {
    open.delete(cluster)
    await cluster.close()
  }

  return { directory, start, stop }
}
