// The output side of one client. It collects replies, sends them a piece at a time, and waits until the client has read
// a piece before accepting more. A client that takes too long over one piece is disconnected.
import type { Socket } from 'node:net'
import { FLUSH_BYTES, STALLED_MS } from './limits.js'
import { ReplyWriter } from './reply-writer.js'

/** How long replies are collected while there is more to do. */
const GATHER_MS = 50

interface OutboxOptions {
  readonly socket: Socket
  /** Ms of a monotonic clock. */
  readonly now: () => number
  /** Called when it starts waiting for the client. */
  readonly onWaiting: () => void
  /** Called when the client hasn't read its replies in time and is disconnected. */
  readonly onStalled: () => void
  /** It writes errors. */
  readonly onError: (text: string, count: number) => void
}

export class Outbox {
  readonly writer: ReplyWriter
  #sentAt = 0
  readonly #options: OutboxOptions
  /** Since when it waits for its client; null when it doesn't. */
  #waitingSince: number | null = null

  constructor(options: OutboxOptions) {
    this.#options = options
    this.writer = new ReplyWriter(options.onError)
  }

  /** Bytes that the client hasn't taken. */
  get heldBytes(): number {
    return this.writer.length + this.#options.socket.writableLength
  }

  get isFull(): boolean {
    return this.writer.length > FLUSH_BYTES
  }

  /** Whether replies have been gathered for so long that the client should have them. */
  get isLate(): boolean {
    return this.writer.length > 0 && this.#options.now() - this.#sentAt > GATHER_MS
  }

  /** For how long it has waited for its client, ms. */
  get waitingMs(): number {
    return this.#waitingSince === null ? 0 : this.#options.now() - this.#waitingSince
  }

  /** Sends what was gathered. A promise if there is no room for more: it resolves when there is, or the connection is closed. */
  send(): Promise<void> | undefined {
    const { socket, now } = this.#options
    if (this.writer.length === 0) return undefined
    const replies = this.writer.take()
    this.#sentAt = now()
    return socket.destroyed || socket.write(replies, 'latin1') ? undefined : this.#drained()
  }

  async #drained(): Promise<void> {
    const { socket, now, onWaiting } = this.#options
    this.#waitingSince = now()
    onWaiting()
    const timer = this.#limitTime()
    await new Promise<void>((resolve) => {
      const done = (): void => {
        socket.off('drain', done)
        socket.off('close', done)
        resolve()
      }
      socket.on('drain', done)
      socket.on('close', done)
    })
    clearTimeout(timer)
    this.#waitingSince = null
  }

  /** Sends what was gathered and closes the connection when the client has taken it. */
  close(): void {
    const { socket } = this.#options
    if (socket.destroyed) return
    if (this.writer.length > 0) socket.write(this.writer.take(), 'latin1')
    const timer = this.#limitTime()
    socket.on('close', () => clearTimeout(timer))
    socket.destroySoon()
  }

  /** Needs its own timer: the socket's timer restarts whenever part of a piece is read. */
  #limitTime(): NodeJS.Timeout {
    const { socket, onStalled } = this.#options
    return setTimeout(() => {
      onStalled()
      socket.destroy()
    }, STALLED_MS)
  }
}
