// One socket: first a hello both ways, then frames of messages, and pings when either end is silent (H95). Tells its
// owner who the peer is, what came, and how the connection ended. The owner decides which connection is used for what.
// Everything sent within one turn goes out in one system call.
import { decodeReceived } from '../../codec/message-codec.js'
import { MAX_HELLO_BYTES } from '../../codec/hello.js'
import type { Message } from '../../core/messages.js'
import type { NodeId } from '../../core/types.js'
import { isRaftError, textOf } from '../../errors.js'
import type { TcpCounters } from './counters.js'
import { type FrameKind, FrameParser, makeFrame } from './frame.js'
import { HELLO_SWEEPS, MAX_QUEUED_BEFORE_PONG_BYTES, PING_SWEEPS, SILENT_SWEEPS, STOP_GRACE_MS } from './limits.js'
import { formatRemote } from './options.js'
import type { TcpPlatform, TcpSocket } from './platform.js'
import type { Proof, SecurityMode } from './security/credentials.js'
import { Refusal } from './security/refusal.js'

export type LaneName = 'control' | 'bulk'

/** The peer that we dialled, and for which lane. */
export interface Dialled {
  /** Null to find out who is there. */
  readonly id: NodeId | null
  readonly address: string
  readonly lane: LaneName
}

/** `reset`: the other side ended it. `closed`: we did, or the network between us. */
export interface Ending {
  readonly status: 'closed' | 'reset'
  /** The counter for it, if it is worth counting. */
  readonly counter: keyof TcpCounters | null
  readonly reason: string
  /** Endings of one kind share a warning. @defaultValue `counter` */
  readonly kind?: string
}

export interface ConnectionOwner {
  readonly platform: Pick<TcpPlatform, 'now' | 'after' | 'rules'>
  readonly maxPayloadBytes: number
  /** Read again for each connection. */
  ownHello(): Uint8Array
  /** Returns the id of the peer. Throws to refuse it. */
  accept(connection: Connection, hello: Uint8Array): NodeId
  onEstablished(connection: Connection): void
  onMessage(connection: Connection, message: Message): void
  /** Called once, whichever side ended the connection, but not after `shutdown` or `abandon`. */
  onEnded(connection: Connection, ending: Ending): void
}

/** Errors of the network between us, as opposed to a deliberate close by the peer. */
const NETWORK_ERRORS: ReadonlySet<string> = new Set(['ETIMEDOUT', 'EHOSTUNREACH', 'ENETUNREACH', 'ENETDOWN'])

/** Sent instead of an error code: an earlier release shows it as one. */
const CREDENTIALS_CHANGED = 'CREDENTIALS_CHANGED'

/** The same for a node that asks who is at an address, and reaches itself. The question ends with it as its reason. */
export const ITSELF = 'THIS_NODE_ITSELF'

/** `accept` throws it at a hello that the node itself has sent. */
export class OwnHello extends Error {}

/** Cheaper than queueMicrotask, which makes an asynchronous resource of each callback. */
const SOON = Promise.resolve()

export class Connection {
  readonly dialled: Dialled | null
  /** `host:port` of the other end, for messages. */
  readonly remote: string
  readonly #socket: TcpSocket
  readonly #owner: ConnectionOwner
  readonly #parser: FrameParser
  #lane: LaneName | null
  #peer: NodeId | null = null
  /** `confirming`: the peer's hello is good and ours is on its way. The next frame shows that the peer accepted it. */
  #state: 'hello' | 'confirming' | 'established' | 'leaving' | 'ended' = 'hello'
  #establishedAtMs: number | null = null
  #wasHeard = false
  #silentSweeps = 0
  /** Sweeps since this end last sent something. */
  #muteSweeps = 0
  #unsent: Uint8Array[] = []
  readonly #flushUnsent = (): void => this.#flush()
  #unsentBytes = 0
  #pingsSent = 0
  #pongsHeard = 0
  /** Answers that wait until less is queued. The peer counts them. */
  #pongsOwed = 0
  /** Each is called when that many pongs have come. */
  #questions: { readonly pongs: number; readonly onReceived: () => void }[] = []

  constructor(socket: TcpSocket, dialled: Dialled | null, owner: ConnectionOwner) {
    this.#socket = socket
    this.dialled = dialled
    this.remote = dialled?.address ?? formatRemote(socket)
    this.#lane = dialled?.lane ?? null
    this.#owner = owner
    this.#parser = new FrameParser({
      maxPayloadBytes: () => (this.#state === 'hello' ? MAX_HELLO_BYTES : owner.maxPayloadBytes),
      onFrame: (kind, payload) => this.#onFrame(kind, payload),
    })
    if (dialled !== null) socket.once('connect', () => this.#sayHello())
    socket.on('data', (chunk: Uint8Array) => this.#onData(chunk))
    socket.once('end', () => this.#onLost('the other side ended it'))
    socket.on('error', (error: NodeJS.ErrnoException) => {
      if (error instanceof Refusal) this.close(endingOf(error))
      else this.#onLost(error.code ?? error.message)
    })
    socket.once('close', () => this.#onLost('it was closed'))
  }

  /** The node whose hello was accepted; null before. */
  get peer(): NodeId | null {
    return this.#peer
  }

  /** Null until the first frame of an accepted connection says it. */
  get lane(): LaneName | null {
    return this.#lane
  }

  /** What the other end has proven before its hello. */
  get proof(): Proof {
    return this.#socket.proof ?? { way: 'plain' }
  }

  /** The security mode being tried or in use; null while nothing is known of the other end. */
  get way(): SecurityMode | null {
    return this.#socket.way ?? null
  }

  get isEstablished(): boolean {
    return this.#state === 'established'
  }

  /** Stays true when the connection has ended. */
  get wasEstablished(): boolean {
    return this.#establishedAtMs !== null
  }

  /** Time since it was established, ms; 0 if it never was. */
  get livedMs(): number {
    return this.#establishedAtMs === null ? 0 : this.#owner.platform.now() - this.#establishedAtMs
  }

  /** Bytes that were given to `send` and that the kernel has not taken yet. */
  get queuedBytes(): number {
    return this.#unsentBytes + this.#socket.writableLength
  }

  /** Takes the frame; it leaves with all others of this turn. */
  send(frame: Uint8Array): void {
    if (!this.#isOpen) return
    if (this.#unsent.length === 0) void SOON.then(this.#flushUnsent)
    this.#muteSweeps = 0
    this.#unsent.push(frame)
    this.#unsentBytes += frame.byteLength
  }

  /**
   * Calls back when the peer has received all that was sent until now; never if the connection ends before that. A peer answers pings in
   * order, and one of the first release leaves some out, so the answer to this one has come when there are as many pongs as pings.
   */
  whenReceived(onReceived: () => void): void {
    this.#ping()
    this.#questions.push({ pongs: this.#pingsSent, onReceived })
  }

  /** Called every SWEEP_MS. */
  sweep(): void {
    if (!this.#isOpen) return
    this.#silentSweeps = this.#wasHeard && this.isEstablished ? 0 : this.#silentSweeps + 1
    this.#wasHeard = false
    this.#muteSweeps += 1
    this.#answerPings()
    // On a slow line the sender's own pings wait behind what it sends, so it needs confirmation that its bytes are
    // arriving.
    const owesSign = this.#silentSweeps === 0 && this.#owner.platform.rules.tellsOfArrival(this.#muteSweeps)
    if (!this.isEstablished) {
      if (this.#silentSweeps < HELLO_SWEEPS) return
      this.close({ status: 'closed', counter: 'lateHellos', reason: 'no hello came in time' })
    } else if (this.#silentSweeps >= SILENT_SWEEPS) {
      this.close({ status: 'closed', counter: 'silentPeers', reason: 'nothing was heard for too long' })
    } else if (this.#silentSweeps >= PING_SWEEPS || this.#questions.length > 0 || owesSign) {
      this.#ping()
    }
  }

  /** Ends it at once; what was not sent is lost. */
  close(ending: Ending): void {
    if (this.#state === 'ended') return
    const wasOpen = this.#isOpen
    this.#state = 'ended'
    this.#socket.destroy()
    if (wasOpen) this.#owner.onEnded(this, ending)
  }

  /**
   * Ends it because its credentials are not accepted any more, and says so: a peer that only saw the connection end
   * would presume this node dead, and elect another leader. What the peer sends until it has read that is still heard,
   * so nothing is lost on the way. Resolves when the socket is closed: by the peer, or after STOP_GRACE_MS.
   */
  dismiss(reason: string): Promise<void> {
    if (this.#state === 'ended') return Promise.resolve()
    this.#flush()
    this.#socket.write(makeFrame('refused', new TextEncoder().encode(CREDENTIALS_CHANGED)))
    const closed = this.#endWithin(STOP_GRACE_MS)
    this.#state = 'leaving'
    this.#owner.onEnded(this, { status: 'closed', counter: null, reason })
    return closed
  }

  /** Ends it at once, without notifying the owner: a newer connection has taken its place. */
  abandon(): void {
    this.#state = 'ended'
    this.#socket.destroy()
  }

  /** Ends it without notifying the owner. What was sent has STOP_GRACE_MS to leave. */
  shutdown(): Promise<void> {
    const wasEstablished = this.isEstablished
    if (wasEstablished) this.#flush()
    const closed = this.#endWithin(STOP_GRACE_MS)
    if (wasEstablished) this.#socket.destroySoon()
    else this.#socket.destroy()
    return closed
  }

  /** Resolves when the socket is closed: by the other end, by the caller, or after that time. */
  #endWithin(ms: number): Promise<void> {
    this.#state = 'ended'
    if (this.#socket.closed) return Promise.resolve()
    return new Promise((resolve) => {
      const timer = this.#owner.platform.after(ms, () => this.#socket.destroy())
      this.#socket.once('close', () => {
        timer.cancel()
        resolve()
      })
    })
  }

  get #hasEnded(): boolean {
    return this.#state === 'ended'
  }

  /** The owner counts on it, and frames may be sent. */
  get #isOpen(): boolean {
    return this.#state !== 'ended' && this.#state !== 'leaving'
  }

  #flush(): void {
    const frames = this.#unsent
    this.#unsentBytes = 0
    if (frames.length === 1) {
      const only = frames.pop()
      if (this.#isOpen && only !== undefined) this.#socket.write(only)
      return
    }
    this.#unsent = []
    if (!this.#isOpen) return
    this.#socket.cork()
    for (const frame of frames) this.#socket.write(frame)
    this.#socket.uncork()
  }

  #sayHello(): void {
    if (this.#state === 'ended') return
    this.send(makeFrame(this.#lane === 'bulk' ? 'bulkHello' : 'controlHello', this.#owner.ownHello()))
  }

  #onData(chunk: Uint8Array): void {
    if (this.#state === 'ended') return
    this.#wasHeard = true
    try {
      this.#parser.push(chunk)
    } catch (error) {
      // Anything else is a fault of this program and must not look like one of the peer.
      if (!isRaftError(error, 'RAFT_CORRUPTION')) throw error
      this.close({ status: 'closed', counter: 'rejectedFrames', reason: error.message })
    }
  }

  #onFrame(kind: FrameKind, payload: Uint8Array): boolean {
    if (kind === 'message' && this.isEstablished) {
      this.#owner.onMessage(this, decodeReceived(payload))
      return !this.#hasEnded
    }
    if (this.#state === 'leaving') {
      if (kind === 'message') this.#owner.onMessage(this, decodeReceived(payload))
      return true
    }
    const isHello = kind === 'controlHello' || kind === 'bulkHello'
    const isExpected = isHello === (this.#state === 'hello')
    if (kind === 'refused') this.#onRefused(payload)
    else if (!isExpected) this.#reject(`a ${kind} came ${isHello ? 'after' : 'before'} the hello`)
    else if (isHello) this.#onHello(kind, payload)
    else this.#onFrameOfPeer(kind, payload)
    return !this.#hasEnded
  }

  #onFrameOfPeer(kind: FrameKind, payload: Uint8Array): void {
    // The first frame confirms our hello, and answers no ping.
    if (this.#state === 'confirming') this.#establish()
    else if (kind === 'pong') this.#onPong()
    if (kind === 'message') this.#owner.onMessage(this, decodeReceived(payload))
    else if (kind === 'ping') {
      this.#pongsOwed += 1
      this.#answerPings()
    }
  }

  #ping(): void {
    this.#pingsSent += 1
    this.send(makeFrame('ping'))
  }

  #onPong(): void {
    this.#pongsHeard += 1
    while ((this.#questions[0]?.pongs ?? Number.POSITIVE_INFINITY) <= this.#pongsHeard) {
      this.#questions.shift()?.onReceived()
    }
  }

  #answerPings(): void {
    while (this.#pongsOwed > 0 && this.queuedBytes < MAX_QUEUED_BEFORE_PONG_BYTES) {
      this.#pongsOwed -= 1
      this.send(makeFrame('pong'))
    }
  }

  #onHello(kind: 'controlHello' | 'bulkHello', hello: Uint8Array): void {
    const lane = kind === 'bulkHello' ? 'bulk' : 'control'
    if (this.#lane !== null && this.#lane !== lane) return this.#reject(`the answer to a hello came as a ${kind}`)
    this.#lane = lane
    try {
      this.#peer = this.#owner.accept(this, hello)
    } catch (error) {
      return this.#refuse(error)
    }
    if (this.dialled === null) {
      this.#state = 'confirming'
      return this.#sayHello()
    }
    this.send(makeFrame('pong'))
    this.#establish()
  }

  #establish(): void {
    this.#state = 'established'
    this.#establishedAtMs = this.#owner.platform.now()
    this.#owner.onEstablished(this)
  }

  /** Sends only the code, so that a stranger learns nothing of this node. */
  #refuse(error: unknown): void {
    const isOwn = error instanceof OwnHello
    const code = isOwn ? ITSELF : isRaftError(error) ? error.code : 'RAFT_IDENTITY'
    const reason = textOf(error)
    this.#state = 'ended'
    this.#socket.write(makeFrame('refused', new TextEncoder().encode(code)))
    this.#socket.destroySoon()
    const ending: Ending = { status: 'closed', counter: isOwn ? null : 'rejectedHellos', reason }
    this.#owner.onEnded(this, error instanceof Refusal ? endingOf(error) : ending)
  }

  #onRefused(payload: Uint8Array): void {
    // We haven't said anything yet that a stranger could refuse.
    if (this.dialled === null && this.#state === 'hello') return this.#reject('a refusal came before the hello')
    const code = new TextDecoder().decode(payload).replace(/[^A-Z_]/g, '?')
    if (code === CREDENTIALS_CHANGED) return this.#follow()
    if (code === ITSELF && this.dialled?.id === null)
      return this.close({ status: 'closed', counter: null, reason: code })
    const reason = `it refused our hello with ${code}; its log says why, and what to do`
    this.close({ status: 'closed', counter: 'refusedByPeers', reason })
  }

  /** The peer wants another connection, and still hears what was sent on this one. */
  #follow(): void {
    void this.shutdown()
    this.#owner.onEnded(this, { status: 'closed', counter: null, reason: 'the peer has other credentials now' })
  }

  #reject(reason: string): void {
    this.close({ status: 'closed', counter: 'rejectedFrames', reason })
  }

  #onLost(reason: string): void {
    const counter = this.dialled !== null && !this.isEstablished ? 'failedDials' : null
    this.close({ status: NETWORK_ERRORS.has(reason) ? 'closed' : 'reset', counter, reason })
  }
}

function endingOf({ counter, message, kind }: Refusal): Ending {
  return { status: 'closed', counter, reason: message, kind }
}
