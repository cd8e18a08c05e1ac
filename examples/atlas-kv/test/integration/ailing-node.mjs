// Preloaded into an unmodified server under test. Injects faults on demand: a wall-clock offset, a slow or nearly full
// disk, and dropped outgoing traffic.
import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { Socket } from 'node:net'
import workerThreads from 'node:worker_threads'

let faults = { clockMs: 0, writeMs: 0, isFull: false, mutePorts: [] }
process.on('message', (changes) => {
  faults = { ...faults, ...changes }
})
// The IPC channel must not keep the process alive.
process.channel?.unref()

const { now } = Date
Date.now = () => now() + faults.clockMs

const { write } = fs
fs.write = (...args) => {
  const done = args.at(-1)
  // Only log files use positional writes.
  const isLog = typeof args[4] === 'number' && typeof done === 'function'
  if (!isLog || faults.writeMs === 0) return write(...args)
  return write(...args.slice(0, -1), (...results) => setTimeout(done, faults.writeMs, ...results))
}
const { statfs } = fs.promises
fs.promises.statfs = async (...args) => {
  const stats = await statfs(...args)
  return faults.isFull ? { ...stats, bavail: 1 } : stats
}
fs.statfs = (path, done) => void fs.promises.statfs(path).then((stats) => done(null, stats), done)
// Without threads of its own, the log makes its calls on this thread's `node:fs`.
Object.assign(workerThreads, { Worker: undefined })
syncBuiltinESMExports()

const send = Socket.prototype.write
Socket.prototype.write = function (...args) {
  const { localPort, remotePort } = this
  if (!faults.mutePorts.some((port) => port === localPort || port === remotePort)) return send.apply(this, args)
  const done = args.at(-1)
  if (typeof done === 'function') setImmediate(done)
  return true
}
