// The authentication layer between raw sockets and the transport's connections. No Raft traffic is sent or received
// until the peer has authenticated in a mode that the current credentials accept. The first byte identifies the
// protocol: 0x16 for TLS, 'H' for plain frames.
import { Duplex } from 'node:stream'
import { connect } from 'node:tls'
import { decodeHello } from '../../../codec/hello.js'
import type { CounterSet } from '../counters.js'
import type { TcpSocket } from '../platform.js'
import type { Claim } from './certificate-ids.js'
import type { Credentials, Proof, SecurityMode } from './credentials.js'
import { GuardedSocket } from './guarded-socket.js'
import { refusalOfServer } from './reasons.js'
import { Refusal } from './refusal.js'
import { TlsAcceptor } from './tls-acceptor.js'

const TLS_HANDSHAKE = 0x16
const COUNTERS = { certificate: 'rejectedCertificates', secret: 'rejectedSecrets', plain: 'rejectedPlain' } as const

export class Gate {
  readonly #counters: CounterSet
  #credentials: Credentials
  #acceptor: TlsAcceptor | null

  constructor(credentials: Credentials, counters: CounterSet) {
    this.#counters = counters
    this.#credentials = credentials
    this.#acceptor = this.#acceptorOf(credentials)
  }

  /** The current credentials. */
  get credentials(): Credentials {
    return this.#credentials
  }

  /** The security modes used for accepting and dialling, strongest first. */
  get modes(): readonly SecurityMode[] {
    return this.#credentials.modes
  }

  /**
   * Replaces the credentials for all future handshakes. The caller must close existing connections that they no longer
   * allow.
   */
  replace(credentials: Credentials): void {
    this.#acceptor = this.#acceptorOf(credentials)
    this.#credentials = credentials
  }

  /** Wraps an accepted socket so that its peer must authenticate first. */
  accept(raw: TcpSocket): TcpSocket {
    if (this.#acceptor === null) return raw
    const stream = streamOf(raw)
    const guarded = new GuardedSocket(raw)
    stream.once('data', (chunk: Uint8Array) => {
      if (chunk[0] === TLS_HANDSHAKE && this.#acceptor !== null) {
        guarded.beginHandshake('certificate')
        stream.pause()
        stream.unshift(chunk)
        return this.#acceptor.accept(guarded, stream)
      }
      if (!this.modes.includes('plain')) {
        return guarded.refuse(new Refusal('rejectedPlain', "it does not use TLS: give it this cluster's tls or secret"))
      }
      guarded.open({ securityMode: 'plain' })
      guarded.emit('data', chunk)
    })
    return guarded
  }

  /** Wraps an outgoing socket so that its peer must authenticate first. */
  dial(raw: TcpSocket, securityMode: SecurityMode): TcpSocket {
    if (this.#acceptor === null) return raw
    const guarded = new GuardedSocket(raw)
    // The whole handshake uses the credentials captured here. If they are replaced in the meantime, `check` later
    // validates the peer against the new ones.
    const credentials = this.#credentials
    raw.once('connect', () => {
      // The socket had connected to itself, so no peer was reached.
      if (raw.destroyed === true) return
      guarded.beginHandshake(securityMode)
      if (securityMode === 'plain') guarded.open({ securityMode })
      else encrypt(guarded, streamOf(raw), credentials, securityMode)
    })
    return guarded
  }

  /**
   * Checks that a peer with this credential may send this hello. If plain connections are allowed, a wrong certificate
   * only causes a warning, so that a migration to TLS reveals mistakes before they cause an outage.
   * @throws Refusal
   */
  check(proof: Proof, hello: Uint8Array, ownClusterId: string): void {
    const problem = this.#credentials.problemOf(
      proof,
      claimIn(proof, hello, ownClusterId || this.#credentials.clusterId),
    )
    if (problem === null) return
    const refusal = new Refusal(COUNTERS[proof.securityMode], problem, `${proof.securityMode} of another`)
    if (!this.modes.includes('plain')) throw refusal
    this.#tolerate(refusal)
  }

  /** Returns why a new connection with this credential would now be refused, or null. */
  problemOf(proof: Proof, claim: Claim): string | null {
    return this.modes.includes('plain') ? null : this.#credentials.problemOf(proof, claim)
  }

  #tolerate({ counter, message, kind }: Refusal): void {
    this.#counters.record(counter, `a connection is accepted only because insecure is true: ${message}`, kind)
  }

  #acceptorOf(credentials: Credentials): TlsAcceptor | null {
    return credentials.isPlainOnly ? null : new TlsAcceptor(credentials, (refusal) => this.#tolerate(refusal))
  }
}

/** Performs the client side of the TLS handshake. */
function encrypt(
  guarded: GuardedSocket,
  raw: Duplex,
  credentials: Credentials,
  securityMode: 'certificate' | 'secret',
): void {
  const socket = connect({ ...credentials.clientOptions(securityMode), socket: raw })
  guarded.encrypt(socket, (error) => refusalOfServer(error.code ?? '', securityMode) ?? error)
  socket.once('secureConnect', () => {
    const certificate = socket.getPeerX509Certificate()
    const keyId = credentials.presentedKeyId
    let proof: Proof | null = null
    if (securityMode === 'secret' && keyId !== null) proof = { securityMode, keyId }
    if (securityMode === 'certificate' && certificate !== undefined && socket.authorized) {
      proof = { securityMode, certificate }
    }
    const problem = proof === null ? 'it presented no certificate' : credentials.problemOf(proof, null)
    if (proof !== null && problem === null) guarded.open(proof)
    else guarded.refuse(new Refusal('rejectedCertificates', problem ?? ''))
  })
}

/**
 * Returns the node id and cluster id that the peer's certificate must match, taken from the peer's hello. This node's
 * own cluster id is used instead if it is known. Returns null if the peer didn't use a certificate, because other
 * security modes don't identify a node.
 */
function claimIn({ securityMode }: Proof, hello: Uint8Array, ownClusterId: string): Claim | null {
  if (securityMode !== 'certificate') return null
  const { nodeId, clusterId } = decodeHello(hello)
  return { nodeId, clusterId: ownClusterId || clusterId }
}

function streamOf(socket: TcpSocket): Duplex {
  if (socket instanceof Duplex) return socket
  throw new Error('TLS needs sockets that are streams.')
}
