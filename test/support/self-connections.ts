// Makes outgoing connections reach themselves, as happens by chance when the kernel picks the dialled port as the source.
import { readFileSync } from 'node:fs'
import { Socket, type TcpNetConnectOpts } from 'node:net'
import { onTestFinished, vi } from 'vitest'
import { freePorts } from './free-addresses.js'

/** Returns a loopback port of this process on which nothing listens. Until the test ends, dials to it come from it. */
export async function selfConnectingPort(): Promise<number> {
  const [port] = (await freePorts(1)) as [number]
  const { connect } = Socket.prototype
  const spy = vi.spyOn(Socket.prototype, 'connect').mockImplementation(function (this: Socket, ...args: unknown[]) {
    // `net.connect` passes its arguments as one list.
    const [options] = args.flat() as [TcpNetConnectOpts]
    if (Number(options.port) === port) Object.assign(options, { localAddress: '127.0.0.1', localPort: port })
    return Reflect.apply(connect, this, args) as Socket
  })
  onTestFinished(() => spy.mockRestore())
  return port
}

/** Whether Linux has a connection from the port to itself in TIME-WAIT. */
export function lingersOn(port: number): boolean {
  const end = `0100007F:${port.toString(16).toUpperCase().padStart(4, '0')}`
  return readFileSync('/proc/net/tcp', 'latin1').includes(`${end} ${end} 06`)
}
