// A socket whose peer must authenticate first. No data is passed on before that, and 'connect' is emitted only once it
// is safe to send. From then on it behaves like any other socket.
import { EventEmitter } from 'node:events'
import type { TcpSocket } from '../platform.js'
import type { Proof, SecurityMode } from './credentials.js'
import type { Refusal } from './refusal.js'

export class GuardedSocket extends EventEmitter implements TcpSocket {
  readonly remoteAddress: string | undefined
  readonly remotePort: number | undefined
  #socket: TcpSocket
  #proof: Proof | null = null
  #securityMode: SecurityMode | null = null
  /**
   * True while the socket's owner is being notified that the peer was refused. `destroy` calls are ignored meanwhile,
   * so that the refusal frame still reaches the peer.
   */
  #isLeaving = false

  constructor(raw: TcpSocket) {
    super()
    this.remoteAddress = raw.remoteAddress
    this.remotePort = raw.remotePort
    this.#socket = raw
    this.#forwardEvents(raw)
  }

  /** The peer's credential; null until it has authenticated. */
  get proof(): Proof | null {
    return this.#proof
  }

  /** The security mode being tried or in use; null until the peer has been reached. */
  get securityMode(): SecurityMode | null {
    return this.#securityMode
  }

  get closed(): boolean {
    return this.#socket.closed
  }

  get writableLength(): number {
    return this.#socket.writableLength
  }

  write(bytes: Uint8Array, onWritten?: (error?: Error | null) => void): unknown {
    return this.#socket.write(bytes, onWritten)
  }

  cork(): void {
    this.#socket.cork()
  }

  uncork(): void {
    this.#socket.uncork()
  }

  destroy(): void {
    if (!this.#isLeaving) this.#socket.destroy()
  }

  destroySoon(): void {
    this.#socket.destroySoon()
  }

  /** Records that the peer was reached and is about to authenticate in `securityMode`. */
  beginHandshake(securityMode: SecurityMode): void {
    this.#securityMode = securityMode
  }

  /** Switches to the TLS socket that wraps the raw one. */
  encrypt(socket: TcpSocket, explain: (error: NodeJS.ErrnoException) => Error = (error) => error): void {
    this.#socket = socket
    this.#forwardEvents(socket, explain)
  }

  /** Marks the peer as authenticated and starts passing on its data. */
  open(proof: Proof): void {
    this.#securityMode = proof.securityMode
    this.#proof = proof
    const socket = this.#socket
    socket.on('data', (chunk) => this.emit('data', chunk))
    this.emit('connect')
  }

  /**
   * Reports a refusal to the owner, which closes the socket. The `finalFrame` frame, if any, is still flushed to the
   * peer.
   */
  refuse(refusal: Refusal, finalFrame?: Uint8Array): void {
    if (finalFrame !== undefined) {
      this.write(finalFrame)
      this.destroySoon()
    }
    this.#isLeaving = finalFrame !== undefined
    this.emit('error', refusal)
    this.#isLeaving = false
  }

  /**
   * Forwards a socket's events for as long as it is the current one. After an upgrade, TLS reports the raw socket's
   * events.
   */
  #forwardEvents(socket: TcpSocket, explain: (error: NodeJS.ErrnoException) => Error = (error) => error): void {
    const pass = (event: string, ...values: readonly unknown[]): void => {
      if (this.#socket === socket) this.emit(event, ...values)
    }
    socket.on('error', (error) => pass('error', explain(error)))
    socket.once('end', () => pass('end'))
    socket.once('close', () => pass('close'))
  }
}
