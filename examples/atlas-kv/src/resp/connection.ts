// One client connection, from its first byte until the socket closes. Runs batches sequentially, each after the
// previous one has completed, so that reads see the connection's own writes. Its memory counts towards the limit shared
// by all connections.
//
//   RespServer → RespConnection → Batch → Inbox (bytes to steps), Writer and Reader (the node), Outbox (replies to bytes)
import type { Socket } from 'node:net'
import type { ClientFault, ClientFaults } from '../net/client-faults.js'
import { parseEndpoint } from '../node/addresses.js'
import { Backlog, type OverloadDetector } from './backlog.js'
import { type Backend, Batch, type Client } from './batch.js'
import { ACCOUNTED_BYTES, type ClientMemory, type MemoryHolder } from './client-memory.js'
import { Inbox } from './inbox.js'
import { IDLE_MS, STALLED_MS } from './limits.js'
import { Outbox } from './outbox.js'
import { ProtocolError } from './parser.js'
import { countError, type Session } from './session.js'

/** TCP keep-alive: checks that a silent client is still there. */
const KEEP_ALIVE_MS = 60_000

/** State shared by all connections of a server. */
export interface Shared extends Backend {
  readonly memory: ClientMemory
  /** Connections whose commands are running or waiting to run. */
  readonly atWork: Set<MemoryHolder>
  readonly lateness: OverloadDetector
  readonly faults: ClientFaults | undefined
}

export class RespConnection implements MemoryHolder {
  readonly session: Session
  readonly #client: Client
  readonly #shared: Shared
  #batch: Batch | null = null
  #running: Promise<void> = Promise.resolve()
  #isRunning = false
  #stopping = false
  /** The connection's memory use when it was last reported. */
  #reportedBytes = 0
  /** Time at which bytes were last received from the client. */
  #lastReceivedAt: number
  #idleTimeoutMs = IDLE_MS

  constructor(socket: Socket, session: Session, shared: Shared) {
    const { now, counters } = session.host
    const { atWork, lateness, turns } = shared
    const account = (): void => this.#account()
    const backlog = new Backlog({ now, clients: () => atWork.size, lateness })
    const inbox = new Inbox({ socket, session, backlog, turns })
    const outbox = new Outbox({
      socket,
      now,
      onWaiting: account,
      onBlocked: () => {
        if (session.identity !== null && !this.#stopping) inbox.readAhead()
      },
      onProgress: () => inbox.stopReadingAhead(),
      onStalled: () => {
        counters.clientsStalled += 1
        this.#logFault('unreadReplies')
      },
      onError: (text, count) => countError(counters, text, count),
    })
    this.session = session
    this.#client = { socket, session, backlog, inbox, outbox, onGrown: account }
    this.#shared = shared
    this.#lastReceivedAt = now()
    socket.setNoDelay(true)
    socket.setKeepAlive(true, KEEP_ALIVE_MS)
    socket.setTimeout(IDLE_MS, () => {
      if (inbox.isWithinCommand) this.#logFault('incompleteCommand')
      socket.destroy()
    })
    socket.on('error', () => socket.destroy())
    socket.on('data', (chunk: Buffer) => this.#receive(chunk))
    socket.on('end', () => this.#wake())
    socket.on('close', account)
  }

  /** Stops reading, replies to every command that has fully arrived, then closes. */
  async drain(): Promise<void> {
    this.#stopping = true
    this.#client.socket.pause()
    await this.#running
    this.#client.outbox.close()
  }

  /** Closes the connection immediately. */
  destroy(): void {
    this.#client.socket.destroy()
  }

  /** Closes the connection to free its memory. */
  evict(): void {
    this.#logFault('clientMemory', `it held ${this.session.heldBytes} bytes`)
    this.session.host.counters.clientsEvicted += 1
    this.destroy()
  }

  get waitingMs(): number {
    const { inbox, outbox } = this.#client
    if (this.#isRunning) return outbox.waitingMs
    return inbox.isWithinCommand ? this.session.host.now() - this.#lastReceivedAt : 0
  }

  #receive(chunk: Buffer): void {
    this.#lastReceivedAt = this.session.host.now()
    this.#client.inbox.receive(chunk, this.#lastReceivedAt)
    this.#wake()
    this.#account()
  }

  #wake(): void {
    if (this.#isRunning || this.#stopping) return
    this.#isRunning = true
    this.#shared.atWork.add(this)
    this.#setIdleTimeout(IDLE_MS)
    this.#running = this.#run()
  }

  /**
   * Runs batches until no complete command is left. Never rejects. There is no `await` between the final check for
   * input and the return, so no input can be missed.
   */
  async #run(): Promise<void> {
    const { socket, session, inbox, outbox } = this.#client
    const { turns, atWork } = this.#shared
    try {
      while (inbox.hasInput && !session.isClosing && !socket.destroyed) {
        if (turns.isSpent) await turns.next()
        this.#batch = new Batch(this.#client, this.#shared)
        await this.#batch.run()
        this.#batch = null
        if (!this.#stopping) inbox.resume()
        if (!inbox.hasInput || outbox.isFull || outbox.isLate) {
          const pause = outbox.send()
          if (pause !== undefined) await pause
        }
      }
      if (session.isClosing || socket.readableEnded) outbox.close()
    } catch (error) {
      this.#fail(error)
    } finally {
      this.#isRunning = false
      atWork.delete(this)
      this.#batch = null
      this.#account()
      this.#setIdleTimeout(inbox.isWithinCommand ? STALLED_MS : IDLE_MS)
    }
  }

  #account(): void {
    const { socket, session, inbox, outbox } = this.#client
    const queuedBytes = (this.#batch?.heldBytes ?? 0) + session.transaction.heldBytes
    const heldBytes = socket.destroyed ? 0 : inbox.heldBytes + queuedBytes + outbox.heldBytes
    session.heldBytes = heldBytes
    if (
      heldBytes === this.#reportedBytes ||
      (heldBytes > 0 && Math.abs(heldBytes - this.#reportedBytes) < ACCOUNTED_BYTES)
    ) {
      return
    }
    this.#reportedBytes = heldBytes
    this.#shared.memory.hold(this, heldBytes)
  }

  /** Sets the socket's idle timeout. */
  #setIdleTimeout(ms: number): void {
    if (ms === this.#idleTimeoutMs) return
    this.#idleTimeoutMs = ms
    this.#client.socket.setTimeout(ms)
  }

  #logFault(fault: ClientFault, reason?: string): void {
    this.#shared.faults?.add(fault, parseEndpoint(this.session.address).host, reason)
  }

  /** Handles a fatal error on the connection: reports it to the client if possible, then closes. */
  #fail(error: unknown): void {
    const { session, outbox } = this.#client
    session.isClosing = true
    if (error instanceof ProtocolError) {
      const { fault, message } = error
      if (fault !== null) {
        session.host.counters.protocolErrors += 1
        this.#logFault(fault, fault === 'badResp' ? message : undefined)
      }
      outbox.writer.error(`ERR Protocol error: ${message}`)
    } else session.host.report(error)
    outbox.close()
  }
}
