// Clusters that a test brings into trouble, and what `diagnose` makes of what their nodes say.
import { diagnose, type Finding } from 'helios-raft'
import { TestCluster, type TestClusterOptions, type TestNode } from '../../../support/test-cluster.js'

const clusters: TestCluster[] = []

export async function begin(options: TestClusterOptions = {}): Promise<TestCluster> {
  const cluster = new TestCluster(options)
  clusters.push(cluster)
  return cluster.start()
}

/** For afterEach. */
export async function endAll(): Promise<void> {
  for (const cluster of clusters.splice(0)) await cluster.stop()
}

export const found = (...nodes: TestNode[]): readonly Finding[] => diagnose(nodes.map((node) => node.status()))

export const nodesOf = (cluster: TestCluster): TestNode[] => [...cluster.nodes.values()]
