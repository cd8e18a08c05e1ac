// The server side of TLS for one set of credentials. A connection is passed on once its peer has authenticated, and is
// otherwise refused with a readable reason. Node's TLS server doesn't expose the underlying socket, so sockets are
// matched by remote address and port.
import type { Duplex } from 'node:stream'
import { createServer, type Server, type TLSSocket } from 'node:tls'
import { makeFrame } from '../frame.js'
import type { Credentials, Proof } from './credentials.js'
import type { GuardedSocket } from './guarded-socket.js'
import { refusalOfCertificate, refusalOfClient } from './reasons.js'
import { Refusal } from './refusal.js'

/**
 * The refusal frame. It contains only RAFT_IDENTITY, so that an unauthenticated client learns nothing about this node.
 */
const REFUSAL_FRAME = makeFrame('refused', new TextEncoder().encode('RAFT_IDENTITY'))

type End = Pick<GuardedSocket, 'remoteAddress' | 'remotePort'>

export class TlsAcceptor {
  readonly #credentials: Credentials
  readonly #onTolerated: (refusal: Refusal) => void
  readonly #server: Server
  readonly #waiting = new Map<string, GuardedSocket>()
  readonly #keyIds = new WeakMap<TLSSocket, string>()

  /** `onTolerated` is called for a peer that is admitted only because plain connections are allowed. */
  constructor(credentials: Credentials, onTolerated: (refusal: Refusal) => void) {
    this.#credentials = credentials
    this.#onTolerated = onTolerated
    const options = credentials.serverOptions((socket, keyId) => this.#keyIds.set(socket, keyId))
    this.#server = createServer(options, (socket) => this.#onSecure(socket))
    this.#server.on('tlsClientError', ({ code }: NodeJS.ErrnoException, socket) => {
      if (code !== undefined && code !== 'ECONNRESET') {
        this.#take(socket)?.refuse(refusalOfClient(code, credentials.modes))
      }
    })
  }

  /** Starts the TLS handshake. `raw` is the underlying socket, with none of its data consumed. */
  accept(guarded: GuardedSocket, raw: Duplex): void {
    const name = nameOf(guarded)
    this.#waiting.set(name, guarded)
    raw.once('close', () => {
      if (this.#waiting.get(name) === guarded) this.#waiting.delete(name)
    })
    this.#server.emit('connection', raw)
  }

  #onSecure(socket: TLSSocket): void {
    const guarded = this.#take(socket)
    // The owner has closed the socket in the meantime.
    if (guarded === null) return void socket.on('error', () => undefined).destroy()
    guarded.encrypt(socket)
    const proof = this.#proofOf(socket)
    if (!(proof instanceof Refusal)) return guarded.open(proof)
    if (!this.#credentials.modes.includes('plain')) return guarded.refuse(proof, REFUSAL_FRAME)
    this.#onTolerated(proof)
    guarded.open({ securityMode: 'plain' })
  }

  /**
   * Returns the peer's credential or a refusal. Trusts only a verified certificate, or the pre-shared key of a TLS 1.2
   * session, which can't be established without it.
   */
  #proofOf(socket: TLSSocket): Proof | Refusal {
    const keyId = this.#keyIds.get(socket)
    if (socket.getProtocol() === 'TLSv1.2' && keyId !== undefined) return { securityMode: 'secret', keyId }
    const certificate = socket.getPeerX509Certificate()
    if (certificate === undefined) return new Refusal('rejectedCertificates', 'it presented no certificate', 'none')
    if (!socket.authorized) return refusalOfCertificate(String(socket.authorizationError))
    const problem = this.#credentials.problemOf({ securityMode: 'certificate', certificate }, null)
    return problem === null
      ? { securityMode: 'certificate', certificate }
      : new Refusal('rejectedCertificates', problem, problem)
  }

  #take(end: End): GuardedSocket | null {
    const name = nameOf(end)
    const guarded = this.#waiting.get(name) ?? null
    this.#waiting.delete(name)
    return guarded
  }
}

function nameOf({ remoteAddress, remotePort }: End): string {
  return `${remoteAddress} ${remotePort}`
}
