// Simulates distance. Peers reach each member through a TCP relay, which holds all bytes for half the round trip between
// the two members. It never drops or reorders bytes, and has no limit on bandwidth but its window.
import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net'

/** Bytes that one direction of a connection may hold. Beyond that, the relay stops reading from the sender. */
const WINDOW_BYTES = 8 * 1024 * 1024
/** Timers may fire a millisecond late, so the end of a delay is spent in short sleeps, with I/O between them. */
const TIMER_ERROR_MS = 1.5
const SLEEP_MS = 0.1
const sleeper = new Int32Array(new SharedArrayBuffer(4))

/** Round trips in ms, by the positions of two members. */
export type RoundTripMatrix = readonly (readonly number[])[]

export interface LinkedMember {
  /** The loopback port on which the member listens. */
  readonly port: number
  /** Text that the member sends when it dials, and by which the relay recognizes it. @defaultValue its relay's address */
  readonly marker?: string | undefined
}

export class DelayedLinks {
  /** Applies to the bytes that arrive from now on. Initially there is no delay. */
  roundTripsMs: RoundTripMatrix = []
  readonly #markers: string[] = []
  readonly #servers: Server[] = []
  readonly #lines = new Set<DelayLine>()
  #wakeAtMs = Number.POSITIVE_INFINITY
  #cancelWake = (): void => {}

  /** Starts the relay of the next member. Resolves with the address that its peers should dial. */
  async add({ port, marker }: LinkedMember): Promise<string> {
    const to = this.#servers.length
    const options = { noDelay: true, allowHalfOpen: true }
    const server = createServer(options, (near) =>
      this.#join(to, [near, connect({ ...options, port, host: '127.0.0.1' })]),
    )
    this.#servers.push(server)
    await once(server.listen(0, '127.0.0.1'), 'listening')
    const address = `127.0.0.1:${(server.address() as AddressInfo).port}`
    this.#markers[to] = marker ?? address
    return address
  }

  close(): void {
    this.#cancelWake()
    for (const server of this.#servers) server.close()
    for (const line of this.#lines) line.destroy()
  }

  #join(to: number, [near, far]: readonly [Socket, Socket]): void {
    let from = -1
    near.on('data', (bytes: Buffer) => {
      if (from === -1) from = this.#markers.findIndex((marker, at) => at !== to && bytes.includes(marker))
    })
    const delayMs = (): number => {
      const roundTripsMs = this.roundTripsMs[to] ?? []
      // An unknown sender gets the longest delay, so that no connection is ever faster than its link.
      return (roundTripsMs[from] ?? Math.max(0, ...roundTripsMs)) / 2
    }
    this.#carry({ source: near, sink: far }, delayMs)
    this.#carry({ source: far, sink: near }, delayMs)
  }

  #carry(ends: Ends, delayMs: () => number): void {
    const line = new DelayLine(ends)
    const hold = (content: Content): void => {
      line.hold(content, performance.now() + delayMs())
      this.#deliver()
    }
    this.#lines.add(line)
    ends.source.on('data', hold)
    ends.source.on('end', () => hold('end'))
    ends.source.on('error', () => hold('reset'))
    ends.sink.on('close', () => this.#lines.delete(line))
  }

  #deliver(): void {
    let nextMs = Number.POSITIVE_INFINITY
    for (const line of this.#lines) nextMs = Math.min(nextMs, line.deliver(performance.now()))
    if (nextMs >= this.#wakeAtMs) return
    this.#cancelWake()
    this.#wakeAtMs = nextMs
    this.#cancelWake = wakeBy(nextMs, () => {
      this.#wakeAtMs = Number.POSITIVE_INFINITY
      this.#deliver()
    })
  }
}

/** Calls `onWake` at `dueMs` or earlier. Returns a function that cancels the call. */
function wakeBy(dueMs: number, onWake: () => void): () => void {
  const timerMs = Math.floor(dueMs - performance.now() - TIMER_ERROR_MS)
  if (timerMs >= 1) {
    const timer = setTimeout(onWake, timerMs)
    return () => clearTimeout(timer)
  }
  const immediate = setImmediate(() => {
    Atomics.wait(sleeper, 0, 0, Math.min(SLEEP_MS, dueMs - performance.now()))
    onWake()
  })
  return () => clearImmediate(immediate)
}

interface Ends {
  readonly source: Socket
  readonly sink: Socket
}

type Content = Buffer | 'end' | 'reset'

/** One direction of a connection. */
class DelayLine {
  readonly #ends: Ends
  readonly #held: { readonly content: Content; readonly dueMs: number }[] = []
  /** Includes what the sink hasn't accepted yet, so that a slow receiver slows its sender down. */
  #heldBytes = 0

  constructor(ends: Ends) {
    this.#ends = ends
  }

  hold(content: Content, dueMs: number): void {
    this.#held.push({ content, dueMs })
    if (typeof content !== 'string') this.#count(content.length)
  }

  /** Passes on what is due. Returns when the next content is due. */
  deliver(nowMs: number): number {
    const { sink } = this.#ends
    for (let [next] = this.#held; next !== undefined; [next] = this.#held) {
      const { content, dueMs } = next
      if (dueMs > nowMs) return dueMs
      this.#held.shift()
      if (content === 'end') sink.end()
      else if (content === 'reset') sink.destroy()
      else sink.write(content, () => this.#count(-content.length))
    }
    return Number.POSITIVE_INFINITY
  }

  destroy(): void {
    this.#ends.source.destroy()
    this.#ends.sink.destroy()
  }

  #count(sizeBytes: number): void {
    this.#heldBytes += sizeBytes
    if (this.#heldBytes >= WINDOW_BYTES) this.#ends.source.pause()
    else this.#ends.source.resume()
  }
}
