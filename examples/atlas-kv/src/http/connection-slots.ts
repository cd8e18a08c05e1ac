// HTTP connection slots. When all are taken, a new connection evicts a client that is idle, has sent a partial request,
// isn't reading its response, or has closed its side: one that has left looks the same as one that has half-closed. If
// all connections are active, a few extra ones are admitted for health probes only, so that a busy server never looks
// dead.
import type { IncomingMessage, Server, ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import type { ClientDescriptors } from '../net/client-descriptors.js'
import type { ClientFaults } from '../net/client-faults.js'

/** Number of extra connections reserved for health probes. */
const SPARE = 64
/** Maximum wait for an event loop turn without a new connection, in ms. */
const MAX_QUIET_WAIT_MS = 1_000
/** Limit on the total size of buffered, unread responses, in bytes. */
const MAX_BUFFERED_BYTES = 128 * 1024 * 1024

interface Exchange {
  readonly request: IncomingMessage
  readonly response: ServerResponse
}

export class ConnectionSlots {
  readonly #max: number
  readonly #descriptors: ClientDescriptors | undefined
  /** Latest request of each connection, or null if there is none yet. Ordered least recently active first. */
  readonly #exchanges = new Map<Socket, Exchange | null>()
  readonly #spare = new WeakSet<Socket>()

  /** Total number of accepted connections. */
  #acceptedCount = 0
  #quiet: Promise<void> | null = null

  constructor(max: number, descriptors?: ClientDescriptors) {
    this.#descriptors = descriptors
    this.#max = max
  }

  /** Total number of connections accepted so far. */
  get acceptedCount(): number {
    return this.#acceptedCount
  }

  /**
   * Resolves after an event loop turn in which no connection arrived. Node accepts one per turn, so a probe may be queued behind hundreds,
   * and long turns keep it waiting.
   */
  quiet(): Promise<void> {
    this.#quiet ??= this.#untilQuiet()
    return this.#quiet
  }

  async #untilQuiet(): Promise<void> {
    const end = performance.now() + MAX_QUIET_WAIT_MS
    for (let seen = -1; seen !== this.#acceptedCount && performance.now() < end;) {
      seen = this.#acceptedCount
      await new Promise<void>((resolve) => void setImmediate(resolve))
    }
    this.#quiet = null
  }

  /** Starts tracking the server's connections. Call it before anything else intercepts them. */
  watch(server: Server): void {
    server.on('connection', (socket: Socket) => this.#take(socket))
    server.on('request', (request, response) => {
      this.#exchanges.delete(request.socket)
      if (!request.socket.destroyed) this.#exchanges.set(request.socket, { request, response })
    })
    // Close a timed-out connection only if the client is stalling. A client that is waiting for the server may keep
    // waiting.
    server.on('timeout', (socket: Socket) => {
      if (this.#isStalled(socket)) socket.destroy()
    })
  }

  /** Returns whether the connection holds a spare slot, which only serves health probes. */
  isSpare(socket: Socket): boolean {
    return this.#spare.has(socket)
  }

  /** Closes the connections with the most buffered output until a response of the given size fits. */
  evictToFit(bytes: number): void {
    let heldBytes = bytes
    for (const { writableLength } of this.#exchanges.keys()) heldBytes += writableLength
    while (heldBytes > MAX_BUFFERED_BYTES) {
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

  /** Closes the least recently active connection that is between requests or half-closed. Returns false if there is none. */
  closeIdle(faults: ClientFaults | undefined): boolean {
    for (const [socket, exchange] of this.#exchanges) {
      const isIdle = exchange?.request.complete === true && exchange.response.writableFinished
      if (!isIdle && !socket.readableEnded) continue
      faults?.add('idleHttp', socket.remoteAddress)
      this.#exchanges.delete(socket)
      socket.destroy()
      return true
    }
    return false
  }

  #take(socket: Socket): void {
    this.#acceptedCount += 1
    const { size } = this.#exchanges
    if ((size >= this.#max || this.#descriptors?.isExhausted(size) === true) && !this.#evictOne()) {
      if (this.#exchanges.size >= this.#max + SPARE) {
        this.#descriptors?.countRefusal()
        return void socket.destroy()
      }
      this.#spare.add(socket)
    }
    this.#exchanges.set(socket, null)
    socket.once('close', () => this.#exchanges.delete(socket))
  }

  /**
   * Evicts the least recently active connection of the address with the most stalled, idle or half-closed connections.
   * Returns false if there is none.
   */
  #evictOne(): boolean {
    const waiting = new Map<string | undefined, Socket[]>()
    for (const socket of this.#exchanges.keys()) {
      if (!this.#isStalled(socket) && !socket.readableEnded) continue
      waiting.getOrInsert(socket.remoteAddress, []).push(socket)
    }
    let most: readonly Socket[] = []
    for (const sockets of waiting.values()) if (sockets.length > most.length) most = sockets
    const [victim] = most
    if (victim === undefined) return false
    this.#exchanges.delete(victim)
    victim.destroy()
    return true
  }

  #isStalled(socket: Socket): boolean {
    const exchange = this.#exchanges.get(socket) ?? null
    if (exchange === null) return true
    const { request, response } = exchange
    return !request.complete || response.writableFinished || socket.writableLength > 0
  }
}
