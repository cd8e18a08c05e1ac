// TLS in front of a server that is unaware of it: the server gets a connection once the handshake is done. Plain connections are refused
// with an explanation, or accepted too, to allow switching to TLS while clients keep working. The first byte tells them apart. A pending
// connection holds a slot for a few seconds at most.
import type { Server, Socket } from 'node:net'
import { createServer, type Server as TlsServer } from 'node:tls'
import { type Certificates, contextOptions } from './certificates.js'
import type { ClientFaults } from './client-faults.js'

/** For the first byte and the handshake together. */
const HANDSHAKE_MS = 5_000
/** Maximum pending connections. One more closes the oldest, which has had the most time. */
const MAX_WAITING = 512
/** How a TLS connection begins. */
const HANDSHAKE_RECORD = 0x16

interface DoorOptions {
  readonly certificates: Certificates
  /** Takes plain connections too. */
  readonly takesPlain: boolean
  /** The reply to a plain connection where those aren't accepted. */
  readonly refusal: string
  readonly faults: ClientFaults
  /** @defaultValue 5000 */
  readonly handshakeMs?: number | undefined
  /** @defaultValue 512 */
  readonly maxWaiting?: number | undefined
}

/** A pending connection. */
interface Waiting {
  readonly socket: Socket
  readonly timer: NodeJS.Timeout
}

export class Door {
  readonly #options: DoorOptions
  readonly #tls: TlsServer
  /** By remote address and port, the oldest first. */
  readonly #waiting = new Map<string, Waiting>()
  #deliver: (socket: Socket) => void = (socket) => socket.destroy()
  /** The socket options of the wrapped server. */
  #mayBeHalfOpen = false

  constructor(options: DoorOptions) {
    this.#options = options
    const { certificates, handshakeMs = HANDSHAKE_MS } = options
    // It never listens: connections are handed to it.
    this.#tls = createServer({ ...contextOptions(certificates.current), handshakeTimeout: handshakeMs })
    certificates.onChange((pems) => this.#tls.setSecureContext(contextOptions(pems)))
    this.#tls.on('secureConnection', (socket) => {
      this.#leave(nameOf(socket))
      socket.allowHalfOpen = this.#mayBeHalfOpen
      this.#deliver(socket)
    })
    this.#tls.on('tlsClientError', (error, socket) => {
      // Port checks, such as those of load balancers, just hang up.
      const hangsUp = 'code' in error && error.code === 'ECONNRESET'
      if (!hangsUp) options.faults.add('badTls', socket.remoteAddress, reasonOf(error))
      socket.destroy()
    })
  }

  /** Puts it in front of a server whose connection listeners are already set. */
  guard(server: Server): void {
    const listeners = server.listeners('connection')
    server.removeAllListeners('connection')
    this.#deliver = (socket) => {
      for (const listener of listeners) Reflect.apply(listener, server, [socket])
    }
    server.on('connection', (socket: Socket) => this.#admit(socket))
  }

  /** Closes the pending connections. */
  close(): void {
    for (const { socket } of this.#waiting.values()) socket.destroy()
  }

  #admit(socket: Socket): void {
    const name = nameOf(socket)
    const { takesPlain, handshakeMs = HANDSHAKE_MS, maxWaiting = MAX_WAITING } = this.#options
    if (this.#waiting.size >= maxWaiting) this.#waiting.values().next().value?.socket.destroy()
    const onFirst = (): void => this.#sort(socket, name)
    const timer = setTimeout(() => {
      // Clients of TLS speak first and at once; a plain one may keep its connection for later.
      if (!takesPlain || socket.listenerCount('readable', onFirst) === 0) return socket.destroy()
      socket.off('readable', onFirst)
      this.#pass(socket, name)
    }, handshakeMs)
    this.#waiting.set(name, { socket, timer })
    socket.once('close', () => this.#leave(name))
    socket.on('error', () => socket.destroy())
    socket.once('readable', onFirst)
  }

  #sort(socket: Socket, name: string): void {
    const first = socket.read(1) as Buffer | null
    if (first === null) return void socket.destroy()
    socket.unshift(first)
    if (first[0] === HANDSHAKE_RECORD) {
      // A client that closes its side during the handshake is gone.
      this.#mayBeHalfOpen = socket.allowHalfOpen
      socket.allowHalfOpen = false
      this.#tls.emit('connection', socket)
    } else if (this.#options.takesPlain) this.#pass(socket, name)
    else {
      this.#options.faults.add('plainToTls', socket.remoteAddress)
      socket.resume().end(this.#options.refusal)
    }
  }

  /** Hands over a plain connection. */
  #pass(socket: Socket, name: string): void {
    this.#leave(name)
    this.#deliver(socket)
  }

  #leave(name: string): void {
    clearTimeout(this.#waiting.get(name)?.timer)
    this.#waiting.delete(name)
  }
}

/** OpenSSL's reason, without the source file names that surround it in the message. */
function reasonOf(error: Error & { readonly reason?: unknown }): string {
  return typeof error.reason === 'string' ? error.reason : error.message
}

function nameOf({ remoteAddress, remotePort }: Socket): string {
  return `${remoteAddress} ${remotePort}`
}
