// Terminates TLS in front of a plaintext server, which receives each connection after the handshake. The first byte
// distinguishes TLS from plaintext. Plaintext connections are either refused with an explanation or accepted, which
// allows migrating to TLS without downtime. A pending connection holds a slot for a few seconds at most.
import type { Server, Socket } from 'node:net'
import { createServer, type Server as TlsServer } from 'node:tls'
import { type Certificates, contextOptions } from './certificates.js'
import type { ClientFaults } from './client-faults.js'

/** Timeout for the first byte and the handshake together. */
const HANDSHAKE_MS = 5_000
/** Maximum number of pending connections. Beyond it, the oldest is closed. */
const MAX_WAITING = 512
/** First byte of a TLS connection. */
const HANDSHAKE_RECORD = 0x16

interface TlsTerminatorOptions {
  readonly certificates: Certificates
  /** Whether plaintext connections are accepted too. */
  readonly takesPlain: boolean
  /** Reply sent to a plaintext connection that is refused. */
  readonly refusal: string
  readonly faults: ClientFaults
  /** @defaultValue 5000 */
  readonly handshakeMs?: number | undefined
  /** @defaultValue 512 */
  readonly maxWaiting?: number | undefined
}

/** A pending connection. */
interface PendingConnection {
  readonly socket: Socket
  readonly timer: NodeJS.Timeout
}

export class TlsTerminator {
  readonly #options: TlsTerminatorOptions
  readonly #tls: TlsServer
  /** Pending connections by remote address and port, oldest first. */
  readonly #waiting = new Map<string, PendingConnection>()
  #deliver: (socket: Socket) => void = (socket) => socket.destroy()
  /** The wrapped server's `allowHalfOpen` option, restored after the handshake. */
  #mayBeHalfOpen = false

  constructor(options: TlsTerminatorOptions) {
    this.#options = options
    const { certificates, handshakeMs = HANDSHAKE_MS } = options
    // This server never listens; connections are passed to it.
    this.#tls = createServer({ ...contextOptions(certificates.current), handshakeTimeout: handshakeMs })
    certificates.onChange((pems) => this.#tls.setSecureContext(contextOptions(pems)))
    this.#tls.on('secureConnection', (socket) => {
      this.#removePending(nameOf(socket))
      socket.allowHalfOpen = this.#mayBeHalfOpen
      this.#deliver(socket)
    })
    this.#tls.on('tlsClientError', (error, socket) => {
      // TCP health checks, such as those of load balancers, just disconnect. That is not a fault.
      const hangsUp = 'code' in error && error.code === 'ECONNRESET'
      if (!hangsUp) options.faults.add('badTls', socket.remoteAddress, reasonOf(error))
      socket.destroy()
    })
  }

  /** Intercepts the server's connections. Its connection listeners must already be registered. */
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
    const onFirst = (): void => this.#detectProtocol(socket, name)
    const timer = setTimeout(() => {
      // TLS clients send their handshake immediately, so a silent client is a plaintext client with an idle connection.
      if (!takesPlain || socket.listenerCount('readable', onFirst) === 0) return socket.destroy()
      socket.off('readable', onFirst)
      this.#pass(socket, name)
    }, handshakeMs)
    this.#waiting.set(name, { socket, timer })
    socket.once('close', () => this.#removePending(name))
    socket.on('error', () => socket.destroy())
    socket.once('readable', onFirst)
  }

  #detectProtocol(socket: Socket, name: string): void {
    const first = socket.read(1) as Buffer | null
    if (first === null) return void socket.destroy()
    socket.unshift(first)
    if (first[0] === HANDSHAKE_RECORD) {
      // Treat a half-close during the handshake as a disconnect.
      this.#mayBeHalfOpen = socket.allowHalfOpen
      socket.allowHalfOpen = false
      this.#tls.emit('connection', socket)
    } else if (this.#options.takesPlain) this.#pass(socket, name)
    else {
      this.#options.faults.add('plainToTls', socket.remoteAddress)
      socket.resume().end(this.#options.refusal)
    }
  }

  /** Passes a plaintext connection to the server. */
  #pass(socket: Socket, name: string): void {
    this.#removePending(name)
    this.#deliver(socket)
  }

  #removePending(name: string): void {
    clearTimeout(this.#waiting.get(name)?.timer)
    this.#waiting.delete(name)
  }
}

/** Returns OpenSSL's reason string, without the source file names in the full message. */
function reasonOf(error: Error & { readonly reason?: unknown }): string {
  return typeof error.reason === 'string' ? error.reason : error.message
}

function nameOf({ remoteAddress, remotePort }: Socket): string {
  return `${remoteAddress} ${remotePort}`
}
