// Opens the connection of one request to an admin handler, with the transport's guard against a connection to itself.
// The guard needs the TCP socket, so TLS is added only once that has connected.
import { once } from 'node:events'
import { Agent as HttpAgent, type ClientRequestArgs } from 'node:http'
import { Agent as HttpsAgent } from 'node:https'
import type { Socket } from 'node:net'
import { connect as connectTls, type ConnectionOptions } from 'node:tls'
import { dial } from '../../transports/tcp/dial.js'

/** Returns a new agent, which uses no proxy, unlike the global one. `signal` ends an attempt to connect. */
export function agentFor(isHttps: boolean, signal: AbortSignal): HttpAgent {
  const agent = isHttps ? new HttpsAgent() : new HttpAgent()
  agent.createConnection = (options, done) => {
    open(options, signal)
      .then((socket) => (isHttps ? connectTls({ ...(options as ConnectionOptions), socket }) : socket))
      .then(
        (socket) => done?.(null, socket),
        (error: Error) => done?.(error, undefined as never),
      )
    return undefined
  }
  return agent
}

async function open({ host, port }: ClientRequestArgs, signal: AbortSignal): Promise<Socket> {
  const socket = dial({ host: host ?? undefined, port: Number(port), noDelay: true })
  try {
    await once(socket, 'connect', { signal })
    return socket
  } catch (error) {
    socket.destroy()
    throw error
  }
}
