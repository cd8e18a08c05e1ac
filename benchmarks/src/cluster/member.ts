// Opens a member of `helios-raft/cluster` in a measured process, and warms up its cluster so that it behaves as it
// would after a long time under load.
import type { Cluster, ClusterOptions } from 'helios-raft/cluster'
import { freePorts } from '../../../test/support/free-addresses.js'
import { collectGarbage } from '../measure/garbage.js'
import { importFrom, THIS_CHECKOUT } from './checkouts.js'

const OPEN_MS = 60_000
const BURST = 64
/** The number of writes in the warm-up. */
const CALLS = 20_000

/** Returns loopback addresses for up to three members, named `a`, `b` and `c`. */
export async function memberAddresses(count: number): Promise<Record<string, string>> {
  const ports = await freePorts(count)
  return Object.fromEntries(ports.map((port, at) => ['abc'.charAt(at), `127.0.0.1:${port}`]))
}

/** Opens a cluster member, and resolves when it has caught up. */
export async function openMember(checkout: string, options: ClusterOptions): Promise<Cluster> {
  const { consoleLogger } = await importFrom(checkout, '.')
  const { openCluster } = await importFrom(checkout, './cluster')
  await collectGarbage()
  const cluster = await openCluster({ ...options, node: { logger: consoleLogger('error') } })
  await cluster.sync({ timeoutMs: OPEN_MS })
  return cluster
}

/**
 * Warms up the cluster with bursts of writes, so that V8 has compiled the write path before a measurement. Every
 * measured checkout makes the same number of writes, so that all are equally warmed up.
 * @throws Error if the cluster runs this checkout and the last burst doesn't share log entries. Other checkouts may be
 * too old to batch.
 */
export async function reachSteadyState(cluster: Cluster, checkout: string): Promise<void> {
  const map = cluster.map('steady-state')
  let entries = BURST
  for (let calls = 0; calls < CALLS; calls += BURST) {
    const before = cluster.node.status().commitIndex
    await Promise.all(Array.from({ length: BURST }, () => map.set('key', calls)))
    entries = cluster.node.status().commitIndex - before
  }
  if (checkout === THIS_CHECKOUT && entries > BURST / 2) {
    throw new Error(`after ${CALLS} concurrent calls, ${BURST} of them still took ${entries} log entries`)
  }
}
