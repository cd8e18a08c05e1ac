// A NestJS module that opens and closes the cluster. It opens the cluster only after your modules have loaded, because
// loading them blocks the event loop, which would stall a running voter. It closes the cluster after the last request.
import { setDefaultBackendFactory } from 'bullmq'
import { bullmqBackend } from 'helios-raft/bullmq'
import { openCluster } from 'helios-raft/cluster'

export const CLUSTER = Symbol('cluster')

export function clusterModule(options) {
  const open = async () => {
    const cluster = await openCluster({ ...options, signals: false })
    setDefaultBackendFactory(bullmqBackend(cluster)) // only if you use BullMQ
    await cluster.node.ready()
    return cluster
  }
  const closer = (cluster) => ({ onApplicationShutdown: () => cluster.close() })
  const providers = [
    { provide: CLUSTER, useFactory: open },
    { provide: 'cluster closer', inject: [CLUSTER], useFactory: closer },
  ]
  return { module: class ClusterModule {}, global: true, providers, exports: [CLUSTER] }
}
