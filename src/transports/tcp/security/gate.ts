// Between the sockets of the machine and the connections of the transport: neither end sends or receives any Raft
// traffic before the other has proven itself in a way that the credentials in force accept. TLS begins with the byte
// 0x16, our frames with 'H'.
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
  readonly #ledger: CounterSet
  #credentials: Credentials
  #acceptor: TlsAcceptor | null

  constructor(credentials: Credentials, ledger: CounterSet) {
    this.#ledger = ledger
    this.#credentials = credentials
    this.#acceptor = this.#acceptorOf(credentials)
  }

  /** Those in force. */
  get credentials(): Credentials {
    return this.#credentials
  }

  /** Those that are accepted and dialled, the best first. */
  get ways(): readonly SecurityMode[] {
    return this.#credentials.ways
  }

  /** For every handshake from now on. The caller ends the connections that `check` refuses now. */
  replace(credentials: Credentials): void {
    this.#acceptor = this.#acceptorOf(credentials)
    this.#credentials = credentials
  }

  /** Guards a socket that was accepted. */
  accept(raw: TcpSocket): TcpSocket {
    if (this.#acceptor === null) return raw
    const stream = streamOf(raw)
    const guarded = new GuardedSocket(raw)
    stream.once('data', (chunk: Uint8Array) => {
      if (chunk[0] === TLS_HANDSHAKE && this.#acceptor !== null) {
        guarded.try('certificate')
        stream.pause()
        stream.unshift(chunk)
        return this.#acceptor.accept(guarded, stream)
      }
      if (!this.ways.includes('plain')) {
        return guarded.refuse(
          new Refusal('rejectedPlain', 'it speaks without TLS, which only insecure: true would allow'),
        )
      }
      guarded.open({ way: 'plain' })
      guarded.emit('data', chunk)
    })
    return guarded
  }

  /** Guards a socket that is being connected. */
  dial(raw: TcpSocket, way: SecurityMode): TcpSocket {
    if (this.#acceptor === null) return raw
    const guarded = new GuardedSocket(raw)
    // If others take their place meanwhile, `check` judges by those.
    const credentials = this.#credentials
    raw.once('connect', () => {
      guarded.try(way)
      if (way === 'plain') guarded.open({ way })
      else encrypt(guarded, streamOf(raw), credentials, way)
    })
    return guarded
  }

  /**
   * Whether a peer with that proof may send this hello. Where plain connections are allowed, a wrong certificate is
   * only reported, so that a migration to TLS reveals its mistakes before they can do harm.
   * @throws Refusal
   */
  check(proof: Proof, hello: Uint8Array, ownClusterId: string): void {
    const problem = this.#credentials.problemOf(
      proof,
      claimIn(proof, hello, ownClusterId || this.#credentials.clusterId),
    )
    if (problem === null) return
    const refusal = new Refusal(COUNTERS[proof.way], problem, `${proof.way} of another`)
    if (!this.ways.includes('plain')) throw refusal
    this.#tolerate(refusal)
  }

  /** Why nobody could open a connection with that proof any more; null when somebody could. */
  problemOf(proof: Proof, claim: Claim): string | null {
    return this.ways.includes('plain') ? null : this.#credentials.problemOf(proof, claim)
  }

  #tolerate({ counter, message, kind }: Refusal): void {
    this.#ledger.note(counter, `a connection is taken only because insecure is true: ${message}`, kind)
  }

  #acceptorOf(credentials: Credentials): TlsAcceptor | null {
    return credentials.isPlainOnly ? null : new TlsAcceptor(credentials, (refusal) => this.#tolerate(refusal))
  }
}

/** The dialling end of TLS. */
function encrypt(guarded: GuardedSocket, raw: Duplex, credentials: Credentials, way: 'certificate' | 'secret'): void {
  const socket = connect({ ...credentials.clientOptions(way), socket: raw })
  guarded.encrypt(socket, (error) => refusalOfServer(error.code ?? '', way) ?? error)
  socket.once('secureConnect', () => {
    const certificate = socket.getPeerX509Certificate()
    const keyId = credentials.shownKeyId
    let proof: Proof | null = null
    if (way === 'secret' && keyId !== null) proof = { way, keyId }
    if (way === 'certificate' && certificate !== undefined && socket.authorized) proof = { way, certificate }
    const problem = proof === null ? 'it shows no certificate' : credentials.problemOf(proof, null)
    if (proof !== null && problem === null) guarded.open(proof)
    else guarded.refuse(new Refusal('rejectedCertificates', problem ?? ''))
  })
}

/**
 * Only a certificate identifies a single node, so only then is the hello read, and only for this check. The cluster it
 * names counts only if this node knows of none.
 */
function claimIn({ way }: Proof, hello: Uint8Array, ownClusterId: string): Claim | null {
  if (way !== 'certificate') return null
  const { nodeId, clusterId } = decodeHello(hello)
  return { nodeId, clusterId: ownClusterId || clusterId }
}

function streamOf(socket: TcpSocket): Duplex {
  if (socket instanceof Duplex) return socket
  throw new Error('TLS needs sockets that are streams.')
}
