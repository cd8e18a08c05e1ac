// Lowers two of the limits in docs/reference/limits.md.
import { MemoryNetwork, memoryStorage } from 'helios-raft'
import { openCluster } from 'helios-raft/cluster'

const cluster = await openCluster({
  storage: memoryStorage(),
  transport: new MemoryNetwork().transport('a'),
  limits: { sessionBytes: 32 * 1024 * 1024, jobs: 50_000 },
})
console.log(cluster.usage().jobs.maxItems) // 50000
await cluster.close()
