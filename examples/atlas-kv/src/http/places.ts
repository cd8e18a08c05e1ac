// The connections of HTTP. When all places are taken, a new connection gets that of a client that keeps the server waiting:
// with half a request, an answer that it doesn't take, or nothing to ask. If the server is at work on all of them, a few more
// are let in, for probes alone, so that a busy server never looks dead.
import type { IncomingMessage, Server, ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import type { ClientDescriptors } from '../doors/client-descriptors.js'

/** Connections beyond the limit that only probes may use. */
const SPARE = 64
/** Longest wait for a turn without a new connection, ms. */
const LONGEST_MS = 1_000
/** Answers that clients haven't taken, all together, bytes. */
const ANSWERS_BYTES = 128 * 1024 * 1024

interface Exchange {
  readonly request: IncomingMessage
  readonly response: ServerResponse
}

export class Places {
  readonly #max: number
  readonly #descriptors: ClientDescriptors | undefined
  /** The last request of each connection, null before the first; the connections that were heard longest ago come first. */
  readonly #exchanges = new Map<Socket, Exchange | null>()
  readonly #spare = new WeakSet<Socket>()

  /** Connections that have come. */
  #comeCount = 0
  #quiet: Promise<void> | null = null

  constructor(max: number, descriptors?: ClientDescriptors) {
    this.#descriptors = descriptors
    this.#max = max
  }

  /** Connections that have come so far. */
  get comeCount(): number {
    return this.#comeCount
  }

  /**
   * Resolves after a turn of the event loop in which no connection came. Node takes one in each turn, so a probe may wait behind hundreds,
   * and whoever does much in a turn keeps it waiting.
   */
  quiet(): Promise<void> {
    this.#quiet ??= this.#untilQuiet()
    return this.#quiet
  }

  async #untilQuiet(): Promise<void> {
    const end = performance.now() + LONGEST_MS
    for (let seen = -1; seen !== this.#comeCount && performance.now() < end; ) {
      seen = this.#comeCount
      await new Promise<void>((resolve) => void setImmediate(resolve))
    }
    this.#quiet = null
  }

  /** Call it before anything else takes the connections of the server. */
  watch(server: Server): void {
    server.on('connection', (socket: Socket) => this.#take(socket))
    server.on('request', (request, response) => {
      this.#exchanges.delete(request.socket)
      if (!request.socket.destroyed) this.#exchanges.set(request.socket, { request, response })
    })
    // Nothing came or went for a while. A client that waits for the server may wait longer.
    server.on('timeout', (socket: Socket) => {
      if (this.#keepsWaiting(socket)) socket.destroy()
    })
  }

  /** Whether the connection is there for a probe alone. */
  isSpare(socket: Socket): boolean {
    return this.#spare.has(socket)
  }

  /** Closes who holds most, until an answer of that size fits in. */
  makeRoom(bytes: number): void {
    let heldBytes = bytes
    for (const { writableLength } of this.#exchanges.keys()) heldBytes += writableLength
    while (heldBytes > ANSWERS_BYTES) {
      const [first, ...others] = this.#exchanges.keys()
      if (first === undefined) return
      const victim = others.reduce(
        (most, socket) => (socket.writableLength > most.writableLength ? socket : most),
        first,
      )
      heldBytes -= victim.writableLength
      this.#exchanges.delete(victim)
      victim.destroy()
    }
  }

  #take(socket: Socket): void {
    this.#comeCount += 1
    const { size } = this.#exchanges
    if ((size >= this.#max || this.#descriptors?.isShort(size) === true) && !this.#makePlace()) {
      if (this.#exchanges.size >= this.#max + SPARE) {
        this.#descriptors?.countRefusal()
        return void socket.destroy()
      }
      this.#spare.add(socket)
    }
    this.#exchanges.set(socket, null)
    socket.once('close', () => this.#exchanges.delete(socket))
  }

  /** Of the address that keeps the server waiting most often, the connection that was heard longest ago. */
  #makePlace(): boolean {
    const waiting = new Map<string | undefined, Socket[]>()
    for (const socket of this.#exchanges.keys()) {
      if (!this.#keepsWaiting(socket)) continue
      const others = waiting.get(socket.remoteAddress)
      if (others === undefined) waiting.set(socket.remoteAddress, [socket])
      else others.push(socket)
    }
    let most: readonly Socket[] = []
    for (const sockets of waiting.values()) if (sockets.length > most.length) most = sockets
    const [victim] = most
    if (victim === undefined) return false
    this.#exchanges.delete(victim)
    victim.destroy()
    return true
  }

  #keepsWaiting(socket: Socket): boolean {
    const exchange = this.#exchanges.get(socket) ?? null
    if (exchange === null) return true
    const { request, response } = exchange
    return !request.complete || response.writableFinished || socket.writableLength > 0
  }
}
