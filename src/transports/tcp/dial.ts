// Opens an outgoing TCP connection that never ends up connected to itself. That happens when nothing listens on a port
// of this machine, and the kernel picks that same port as the source.
import { connect, type Socket, type TcpNetConnectOpts } from 'node:net'

/**
 * Like `net.connect`, but a connection to itself fails with ECONNREFUSED. Listeners of `connect` still run then, after
 * the error and on a destroyed socket.
 */
export function dial(options: TcpNetConnectOpts): Socket {
  const socket = connect(options)
  socket.once('connect', () => {
    const { localAddress, localPort, remoteAddress, remotePort } = socket
    if (localPort === undefined || localPort !== remotePort || localAddress !== remoteAddress) return
    // After an orderly close, TIME-WAIT would keep the port's owner from listening for a minute.
    socket.resetAndDestroy()
    const refusal = new Error(`connect ECONNREFUSED ${localAddress}:${localPort}`)
    socket.emit('error', Object.assign(refusal, { code: 'ECONNREFUSED' }))
  })
  return socket
}
