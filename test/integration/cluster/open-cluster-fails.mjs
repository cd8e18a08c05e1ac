// A server whose disk fills up.
import { memoryStorage } from 'helios-raft'
import { openCluster } from 'helios-raft/cluster'

const storage = memoryStorage()
const write = storage.logStore.write.bind(storage.logStore)
let isFull = false
storage.logStore.write = (batch) => (isFull ? Promise.reject(new Error('ENOSPC')) : write(batch))
const cluster = await openCluster({ storage })
await cluster.sync()
setInterval(() => undefined, 1000)
isFull = true
await cluster.map('any').set('key', 1)
