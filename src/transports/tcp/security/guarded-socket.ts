// A socket whose other end has to prove something first. Nothing that it says is handed on before that, and 'connect'
// means that something may be said to it. From then on it is like any other socket.
import { EventEmitter } from 'node:events'
import type { TcpSocket } from '../platform.js'
import type { Proof, SecurityMode } from './credentials.js'
import type { Refusal } from './refusal.js'

export class GuardedSocket extends EventEmitter implements TcpSocket {
  readonly remoteAddress: string | undefined
  readonly remotePort: number | undefined
  #socket: TcpSocket
  #proof: Proof | null = null
  #way: SecurityMode | null = null
  /** While the owner is being notified of a refusal: it would cut off the farewell. */
  #isLeaving = false

  constructor(raw: TcpSocket) {
    super()
    this.remoteAddress = raw.remoteAddress
    this.remotePort = raw.remotePort
    this.#socket = raw
    this.#follow(raw)
  }

  /** Null until the other end has proven it. */
  get proof(): Proof | null {
    return this.#proof
  }

  /** The security mode being tried or in use; null while nothing is known of the other end. */
  get way(): SecurityMode | null {
    return this.#way
  }

  get closed(): boolean {
    return this.#socket.closed
  }

  get writableLength(): number {
    return this.#socket.writableLength
  }

  write(bytes: Uint8Array): unknown {
    return this.#socket.write(bytes)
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

  /** The other end is there, and may prove itself in that way. */
  try(way: SecurityMode): void {
    this.#way = way
  }

  /** TLS speaks on the socket from now on. */
  encrypt(socket: TcpSocket, explain: (error: NodeJS.ErrnoException) => Error = (error) => error): void {
    this.#socket = socket
    this.#follow(socket, explain)
  }

  /** The other end has proven what it must. */
  open(proof: Proof): void {
    this.#way = proof.way
    this.#proof = proof
    const socket = this.#socket
    socket.on('data', (chunk) => this.emit('data', chunk))
    this.emit('connect')
  }

  /** The owner learns why and ends it; what `farewell` says to the other end still leaves. */
  refuse(refusal: Refusal, farewell?: Uint8Array): void {
    if (farewell !== undefined) {
      this.write(farewell)
      this.destroySoon()
    }
    this.#isLeaving = farewell !== undefined
    this.emit('error', refusal)
    this.#isLeaving = false
  }

  /** What happens below TLS is reported by TLS. */
  #follow(socket: TcpSocket, explain: (error: NodeJS.ErrnoException) => Error = (error) => error): void {
    const pass = (event: string, ...values: readonly unknown[]): void => {
      if (this.#socket === socket) this.emit(event, ...values)
    }
    socket.on('error', (error) => pass('error', explain(error)))
    socket.once('end', () => pass('end'))
    socket.once('close', () => pass('close'))
  }
}
