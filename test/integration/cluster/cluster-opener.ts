// Opens clusters the way applications do: over TCP, with data on disk.
import { consoleLogger } from 'helios-raft'
import { type Cluster, type ClusterOptions, openCluster } from 'helios-raft/cluster'
import { onTestFinished } from 'vitest'
import { STABLE_LEADER } from '../../support/long-timeouts.js'
import { tempDirectory } from '../../support/temp-directory.js'

const secret = 'known to the processes of these tests'

interface Timings {
  readonly electionTimeoutMs: number
  readonly heartbeatIntervalMs: number
  readonly aliveMs: number
}

/** A busy machine causes no election, and no process loses its locks. */
const STABLE: Timings = { ...STABLE_LEADER, aliveMs: 10_000 }
export const FAILOVER: Timings = { electionTimeoutMs: 200, heartbeatIntervalMs: 40, aliveMs: 1_000 }

/**
 * Returns functions that start and stop cluster processes in a shared temporary directory. Any still open are closed
 * after the test.
 * @param timings - `FAILOVER` for a test that waits for an election, or for a process to be declared dead
 */
export function clusterOpener({ aliveMs, ...timings }: Timings = STABLE) {
  const directory = tempDirectory('helios-open-')
  const open = new Set<Cluster>()
  onTestFinished(async () => {
    await Promise.all([...open].map((cluster) => cluster.close()))
  })

  async function start(options: ClusterOptions) {
    const node = { ...timings, logger: consoleLogger('silent') }
    const cluster = await openCluster({ directory, secret, node, aliveMs, ...options })
    open.add(cluster)
    return cluster
  }

  async function stop(cluster: Cluster): Promise<void> {
    open.delete(cluster)
    await cluster.close()
  }

  return { directory, start, stop }
}
