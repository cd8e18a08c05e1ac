// Identifies the node at an address. Both sides exchange hellos, and the connection closes before the peer starts using
// it, so a probe never affects the connections that carry messages.
import type { NodeId } from '../../core/types.js'
import { RaftError } from '../../base/errors.js'
import { type CloseReason, Connection, type ConnectionOwner, type DialTarget } from './connection.js'
import type { TcpSocket } from './platform.js'

/** The result of a probe. `reason` explains why no node responded, or why it isn't the expected one. */
export type ProbeResult =
  { readonly id: NodeId } | ({ readonly id: null; readonly reason: string } & Partial<CloseReason>)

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
    onHint: (each, hint) => owner.onHint(each, hint),
    onEstablished: (each) => {
      if (each.peer !== null) answer = { id: each.peer }
      each.close({ status: 'closed', counter: null, reason: 'the question is answered' })
    },
    onMessage: () => undefined,
    onStopNotice: () => undefined,
    onEnded: (_, ending) => {
      if (answer.id === null) answer = { id: null, ...ending }
    },
  })
  return { connection, answer: new Promise((resolve) => socket.once('close', () => resolve(answer))) }
}

/** The only failures that prove that no node is at an address: the name doesn't exist, or nothing listens there. */
const ABSENT: ReadonlySet<string> = new Set(['ENOTFOUND', 'ECONNREFUSED'])

/** Returns the error that `Transport.whoIsAt` rejects with when it can't identify a node at the address. */
export function probeError({ reason, counter = null }: Extract<ProbeResult, { readonly id: null }>): Error {
  if (ABSENT.has(reason)) return new Error(reason)
  const isSilent = counter === null || counter === 'failedDials' || counter === 'lateHellos'
  return new RaftError(isSilent ? 'RAFT_TIMEOUT' : 'RAFT_IDENTITY', reason)
}
