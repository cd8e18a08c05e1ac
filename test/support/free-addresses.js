// Allocates ports for tests, scripts and benchmarks whose processes must know each other's addresses before they listen.
// It is JavaScript because programs that Node.js runs directly use it too; free-addresses.d.ts documents it.
import { randomInt } from 'node:crypto'
import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import { createServer } from 'node:net'

const HOST = '127.0.0.1'
// The OS can give a `listen(0)` port to another server or connection before its owner listens, or while it restarts. So
// these ports lie below the ephemeral range.
const FIRST_PORT = 16_384
const PORT_COUNT = 16_384
// A random start avoids the ports of a process that has just exited, which its children may still use.
let next = randomInt(PORT_COUNT)

export async function freePorts(count) {
  const ports = []
  for (let tried = 0; ports.length < count; tried++) {
    if (tried === PORT_COUNT) throw new Error(`fewer than ${count} of ${PORT_COUNT} ports from ${FIRST_PORT} are free`)
    const port = FIRST_PORT + (next++ % PORT_COUNT)
    if (await reservePort(port)) ports.push(port)
  }
  return ports
}

export async function freeAddresses(count) {
  return (await freePorts(count)).map((port) => `${HOST}:${port}`)
}

// The UDP port of the same number is the lock: it leaves the TCP port usable, and the OS releases it on exit.
export async function reservePort(port) {
  const lock = createSocket('udp4').unref()
  const server = createServer()
  try {
    await once(lock.bind(port, HOST), 'listening')
    await once(server.listen(port, HOST), 'listening')
  } catch (error) {
    lock.close()
    // Windows answers EACCES for the ranges that it excludes.
    if (error.code === 'EADDRINUSE' || error.code === 'EACCES') return false
    throw error
  }
  await once(server.close(), 'close')
  return true
}
