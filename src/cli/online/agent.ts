// Opens the connection of one request to an admin handler, with the transport's guard against a connection to itself.
// The guard needs the TCP socket, so TLS is added only once that has connected.
import { once } from 'node:events'
import { Agent as HttpAgent } from 'node:http'
import { Agent as HttpsAgent } from 'node:https'
import type { Socket } from 'node:net'
import { connect as connectTls, type ConnectionOptions } from 'node:tls'
import { dial } from '../../transports/tcp/dial.js'

/** Returns a new agent, which uses no proxy, unlike the global one. `signal` ends an attempt to connect. */
export function agentFor(isHttps: boolean, signal: AbortSignal): HttpAgent {
  const agent = isHttps ? new HttpsAgent() : new HttpAgent()
  agent.createConnection = (options, done) => {
    const socket = dial({ host: options.host ?? undefined, port: Number(options.port), noDelay: true })
    // Given a socket that is already connected, Node reports a server that speaks first as a reset, not as a parse error.
    if (!isHttps) return socket
    connected(socket, signal)
      .then(() => connectTls({ ...(options as ConnectionOptions), socket }))
      .then(
        (secured) => done?.(null, secured),
        (error: Error) => done?.(error, undefined as never),
      )
    return undefined
  }
  return agent
}

async function connected(socket: Socket, signal: AbortSignal): Promise<void> {
  try {
    await once(socket, 'connect', { signal })
  } catch (error) {
    socket.destroy()
    throw error
  }
}
