// `node lock-burst.mjs COUNT`, for lock-burst.test.ts: makes COUNT lock calls in one synchronous burst, and prints
// their distinct outcomes.
import { MemoryNetwork, memoryStorage } from 'helios-raft'
import { openCluster } from 'helios-raft/cluster'

const cluster = await openCluster({ id: 'a', storage: memoryStorage(), transport: new MemoryNetwork().transport('a') })
const calls = Array.from({ length: Number(process.argv[2]) }, (_, at) =>
  cluster
    .lock(`lock ${at % 100}`)
    .run(() => 'ran')
    .catch(({ code }) => code),
)
console.log([...new Set(await Promise.all(calls))].join())
await cluster.close()
