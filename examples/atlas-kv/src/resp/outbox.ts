// The output side of one client. Buffers replies, sends them one chunk at a time, and waits until the client has read a
// chunk before accepting more. A client that takes too long to read a chunk is disconnected.
import type { Socket } from 'node:net'
import { FLUSH_BYTES, READ_AHEAD_MS, STALLED_MS } from './limits.js'
import { ReplyWriter } from './reply-writer.js'

/** Maximum time that replies stay buffered while more commands are pending. */
const GATHER_MS = 50
/** A larger chunk is written in slices, because a socket reports no progress within one write. */
const SLICE_BYTES: number = 2 * FLUSH_BYTES

interface OutboxOptions {
  readonly socket: Socket
  /** Returns monotonic time, in ms. */
  readonly now: () => number
  /** Called when the outbox starts waiting for the client to read. */
  readonly onWaiting: () => void
  /** Called when the replies have made no progress for READ_AHEAD_MS. */
  readonly onBlocked: () => void
  /** Called when the socket has taken the replies that the outbox waited for, or has closed. */
  readonly onProgress: () => void
  /** Called when the client hasn't read its replies in time and is disconnected. */
  readonly onStalled: () => void
  /** Called when error replies are written. */
  readonly onError: (text: string, count: number) => void
}

export class Outbox {
  readonly writer: ReplyWriter
  #sentAt = 0
  readonly #options: OutboxOptions
  /** Time at which the outbox began waiting for the client, or null if it isn't waiting. */
  #waitingSince: number | null = null
  /** Size of the chunk being sent, less its first slice. The chunk stays in memory until its last slice is sent. */
  #restBytes = 0

  constructor(options: OutboxOptions) {
    this.#options = options
    this.writer = new ReplyWriter(options.onError)
  }

  /** Bytes of replies that the client hasn't read yet. */
  get heldBytes(): number {
    return this.writer.length + this.#restBytes + this.#options.socket.writableLength
  }

  get isFull(): boolean {
    return this.writer.length > FLUSH_BYTES
  }

  /** Whether replies have been buffered long enough that they should be sent now. */
  get isLate(): boolean {
    return this.writer.length > 0 && this.#options.now() - this.#sentAt > GATHER_MS
  }

  /** How long the outbox has been waiting for the client, in ms. */
  get waitingMs(): number {
    return this.#waitingSince === null ? 0 : this.#options.now() - this.#waitingSince
  }

  /**
   * Sends the buffered replies. Under backpressure, returns a promise that resolves when the socket drains or closes.
   */
  send(): Promise<void> | undefined {
    const { socket, now } = this.#options
    if (this.writer.length === 0) return undefined
    const replies = this.writer.take()
    this.#sentAt = now()
    if (socket.destroyed) return undefined
    const isFlushed = socket.write(replies.slice(0, SLICE_BYTES), 'latin1')
    return isFlushed && replies.length <= SLICE_BYTES ? undefined : this.#sendRest(replies.slice(SLICE_BYTES))
  }

  async #sendRest(rest: string): Promise<void> {
    const { socket, now, onWaiting } = this.#options
    this.#waitingSince = now()
    this.#restBytes = rest.length
    onWaiting()
    const timer = this.#startStallTimer()
    await this.#drained()
    for (let at = 0; at < rest.length && !socket.destroyed; at += SLICE_BYTES) {
      socket.write(rest.slice(at, at + SLICE_BYTES), 'latin1')
      await this.#drained()
    }
    clearTimeout(timer)
    this.#restBytes = 0
    this.#waitingSince = null
  }

  async #drained(): Promise<void> {
    const { socket, onBlocked, onProgress } = this.#options
    if (!socket.writableNeedDrain) return
    const timer = setTimeout(onBlocked, READ_AHEAD_MS)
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
    onProgress()
  }

  /** Sends the buffered replies, and closes the connection once they are flushed. */
  close(): void {
    const { socket } = this.#options
    if (socket.destroyed) return
    if (this.writer.length > 0) socket.write(this.writer.take(), 'latin1')
    const timer = this.#startStallTimer()
    socket.on('close', () => clearTimeout(timer))
    socket.destroySoon()
  }

  /**
   * Starts the stall timer. The socket's own timeout won't do, because it resets whenever the client reads part of a
   * chunk.
   */
  #startStallTimer(): NodeJS.Timeout {
    const { socket, onStalled } = this.#options
    return setTimeout(() => {
      onStalled()
      socket.destroy()
    }, STALLED_MS)
  }
}
