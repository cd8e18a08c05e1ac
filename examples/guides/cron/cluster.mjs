// The cluster of both cron examples. `helios-raft try` replaces these addresses with local ones.
import { openCluster } from 'helios-raft/cluster'

export const cluster = await openCluster({
  id: process.env.INSTANCE, // a, b or c
  members: { a: '10.0.0.1:7100', b: '10.0.0.2:7100', c: '10.0.0.3:7100' },
  directory: './data',
  secret: process.env.CLUSTER_SECRET,
  signals: true,
})
