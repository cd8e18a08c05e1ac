// `node lock-burst.mjs COUNT`, for lock-burst.test.ts: makes COUNT lock calls in one synchronous burst, and prints
// their distinct outcomes. With `--expose-gc` it prints the live heap instead, in bytes, as of the first task: all
// other accepted calls are waiting then.
import { MemoryNetwork, memoryStorage } from 'helios-raft'
import { openCluster } from 'helios-raft/cluster'

const cluster = await openCluster({ id: 'a', storage: memoryStorage(), transport: new MemoryNetwork().transport('a') })
let liveBytes

function task() {
  if (globalThis.gc !== undefined && liveBytes === undefined) {
    globalThis.gc()
    liveBytes = process.memoryUsage().heapUsed
  }
  return 'ran'
}

const calls = Array.from({ length: Number(process.argv[2]) }, (_, at) =>
  cluster
    .lock(`lock ${at % 100}`)
    .run(task)
    .catch(({ code }) => code),
)
const outcomes = new Set(await Promise.all(calls))
console.log(liveBytes ?? [...outcomes].join())
await cluster.close()
