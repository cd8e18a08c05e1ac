// `node thread-recovery.mjs MODULE [DATA...]`: a program without a logger, for thread-recovery.test.ts. It runs a job for
// each DATA, and closes. Without jobs, it closes once it has printed an error.
import { pathToFileURL } from 'node:url'
import { MemoryNetwork, memoryStorage } from 'helios-raft'
import { openCluster } from 'helios-raft/cluster'

const [file, ...jobs] = process.argv.slice(2)
const cluster = await openCluster({ id: 'a', storage: memoryStorage(), transport: new MemoryNetwork().transport('a') })
const printed = new Promise((resolve) => {
  const { error } = console
  console.error = (text) => {
    error(text)
    if (text.includes('[ERROR]')) resolve()
  }
})
const queue = cluster.queue('work')
queue.work(pathToFileURL(file), { concurrency: 1 })
for (const data of jobs) {
  const job = await queue.add(data, { attempts: 1 })
  console.log(`${data}: ${await job.result().catch(({ code }) => code)}`)
}
if (jobs.length === 0) await printed
await cluster.close()
