// Preloaded to make a process behave as if it were on another machine: it can create sockets in a shared directory but
// can't connect to those of others, shares no memory with them, and can't see their processes. With NO_SOCKETS, the
// directory is on a network share that doesn't support sockets.
import { createRequire, syncBuiltinESMExports } from 'node:module'

const require = createRequire(import.meta.url)
const net = require('node:net')
const fs = require('node:fs')

function failure(code) {
  return Object.assign(new Error(`${code}: of another machine`), { code })
}

const { connect, Server } = net
net.connect = (...args) => {
  if (typeof args[0] !== 'string') return connect(...args)
  const socket = new net.Socket()
  process.nextTick(() => socket.destroy(failure('ECONNREFUSED')))
  return socket
}

const { statfs } = fs.promises
fs.promises.statfs = async (path, ...rest) => {
  if (path === '/dev/shm') throw failure('ENOENT')
  return await statfs(path, ...rest)
}

const { kill } = process
process.kill = (pid, signal) => {
  if (signal === 0) throw failure('ESRCH')
  return kill.call(process, pid, signal)
}

if (process.env.NO_SOCKETS !== undefined) {
  const { listen } = Server.prototype
  Server.prototype.listen = function (options, ...rest) {
    if (options?.path === undefined) return listen.call(this, options, ...rest)
    process.nextTick(() => this.emit('error', failure('EOPNOTSUPP')))
    return this
  }
}
syncBuiltinESMExports()
