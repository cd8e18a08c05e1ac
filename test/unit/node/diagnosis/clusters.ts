// Helpers for the diagnosis tests: start and stop clusters, and run `diagnose` on their nodes' statuses.
import { diagnose, type Finding } from 'helios-raft'
import { TestCluster, type TestClusterOptions, type TestNode } from '../../../support/test-cluster.js'

const clusters: TestCluster[] = []

export async function startCluster(options: TestClusterOptions = {}): Promise<TestCluster> {
  const cluster = new TestCluster(options)
  clusters.push(cluster)
  return cluster.start()
}

/** Stops all started clusters. Call it from afterEach. */
export async function stopAllClusters(): Promise<void> {
  for (const cluster of clusters.splice(0)) await cluster.stop()
}

export const findingsOf = (...nodes: TestNode[]): readonly Finding[] => diagnose(nodes.map((node) => node.status()))

export const nodesOf = (cluster: TestCluster): TestNode[] => [...cluster.nodes.values()]
