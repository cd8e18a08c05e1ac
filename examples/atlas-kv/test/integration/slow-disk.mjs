// Preloaded into a node process before the unmodified server. Delays each file write by a duration that the parent
// process sets.
import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import workerThreads from 'node:worker_threads'

const { write } = fs
let writeMs = 0
process.on('message', (order) => {
  if (typeof order?.writeMs === 'number') writeMs = order.writeMs
})
// Files only: the server's output is not delayed.
Object.assign(fs, {
  write: (descriptor, ...rest) => {
    if (writeMs === 0 || descriptor <= 2) write(descriptor, ...rest)
    else setTimeout(() => write(descriptor, ...rest), writeMs)
  },
})
// Without threads of its own, the log makes its calls on this thread's `node:fs`.
Object.assign(workerThreads, { Worker: undefined })
syncBuiltinESMExports()
