// Identifies the node at an address. Both sides exchange hellos, and the connection closes before the peer starts using
// it, so a probe never affects the connections that carry messages.
import type { NodeId } from '../../core/types.js'
import { Connection, type ConnectionOwner, type DialTarget } from './connection.js'
import type { TcpSocket } from './platform.js'

/** The result of a probe. `reason` explains why no node responded, or why it isn't the expected one. */
export type ProbeResult = { readonly id: NodeId } | { readonly id: null; readonly reason: string }

export interface Probe {
  readonly connection: Connection
  /** Resolves when the socket is closed, whichever side ended it. */
  readonly answer: Promise<ProbeResult>
}

/**
 * Starts a probe. `owner` supplies our hello and validates the peer's. The caller must sweep the connection, so that it
 * times out without a response.
 */
export function probe(socket: TcpSocket, target: DialTarget, owner: ConnectionOwner): Probe {
  let answer: ProbeResult = { id: null, reason: 'the connection was closed' }
  const connection = new Connection(socket, target, {
    platform: owner.platform,
    maxPayloadBytes: owner.maxPayloadBytes,
    ownHello: () => owner.ownHello(),
    accept: (each, hello) => owner.accept(each, hello),
    onEstablished: (each) => {
      if (each.peer !== null) answer = { id: each.peer }
      each.close({ status: 'closed', counter: null, reason: 'the question is answered' })
    },
    onMessage: () => undefined,
    onEnded: (_, { reason }) => {
      if (answer.id === null) answer = { id: null, reason }
    },
  })
  return { connection, answer: new Promise((resolve) => socket.once('close', () => resolve(answer))) }
}
