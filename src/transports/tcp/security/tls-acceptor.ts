// The accepting end of TLS for one set of credentials. A connection is handed on when its other end has proven who it
// is, and refused otherwise, each with a readable reason. Node's TLS server doesn't say which socket it has encrypted,
// so that is known by the address and port of the other end.
import type { Duplex } from 'node:stream'
import { createServer, type Server, type TLSSocket } from 'node:tls'
import { makeFrame } from '../frame.js'
import type { Credentials, Proof } from './credentials.js'
import type { GuardedSocket } from './guarded-socket.js'
import { refusalOfCertificate, refusalOfClient } from './reasons.js'
import { Refusal } from './refusal.js'

/** Says only that the identity is refused, so that a stranger learns nothing of this node. */
const FAREWELL = makeFrame('refused', new TextEncoder().encode('RAFT_IDENTITY'))

type End = Pick<GuardedSocket, 'remoteAddress' | 'remotePort'>

export class TlsAcceptor {
  readonly #credentials: Credentials
  readonly #onTolerated: (refusal: Refusal) => void
  readonly #server: Server
  readonly #waiting = new Map<string, GuardedSocket>()
  readonly #keyIds = new WeakMap<TLSSocket, string>()

  /** `onTolerated` is called for a peer that is let in only because plain connections are. */
  constructor(credentials: Credentials, onTolerated: (refusal: Refusal) => void) {
    this.#credentials = credentials
    this.#onTolerated = onTolerated
    const options = credentials.serverOptions((socket, keyId) => this.#keyIds.set(socket, keyId))
    this.#server = createServer(options, (socket) => this.#onSecure(socket))
    this.#server.on('tlsClientError', ({ code }: NodeJS.ErrnoException, socket) => {
      if (code !== undefined && code !== 'ECONNRESET')
        this.#take(socket)?.refuse(refusalOfClient(code, credentials.ways))
    })
  }

  /** `raw` is the socket below, from which nothing was taken. */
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
    // Its owner has given it up meanwhile.
    if (guarded === null) return void socket.on('error', () => undefined).destroy()
    guarded.encrypt(socket)
    const proof = this.#proofOf(socket)
    if (!(proof instanceof Refusal)) return guarded.open(proof)
    if (!this.#credentials.ways.includes('plain')) return guarded.refuse(proof, FAREWELL)
    this.#onTolerated(proof)
    guarded.open({ way: 'plain' })
  }

  /** Trusts nothing but what it has seen: a certificate that was verified, or the key of TLS 1.2, which opens only with one. */
  #proofOf(socket: TLSSocket): Proof | Refusal {
    const keyId = this.#keyIds.get(socket)
    if (socket.getProtocol() === 'TLSv1.2' && keyId !== undefined) return { way: 'secret', keyId }
    const certificate = socket.getPeerX509Certificate()
    if (certificate === undefined) return new Refusal('rejectedCertificates', 'it shows no certificate', 'none')
    if (!socket.authorized) return refusalOfCertificate(String(socket.authorizationError))
    const problem = this.#credentials.problemOf({ way: 'certificate', certificate }, null)
    return problem === null
      ? { way: 'certificate', certificate }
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
