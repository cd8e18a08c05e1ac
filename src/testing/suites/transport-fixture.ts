// Helpers for testTransport: stub nodes that record what their transport reports, and a way to wait for a condition
// without sleeping. Uses only the Transport interface.
import { decodeHello, encodeHello } from '../../codec/hello.js'
import type { Message, ProposeRequest, ReadIndexRequest } from '../../core/messages.js'
import type { NodeId } from '../../core/types.js'
import { RaftError } from '../../base/errors.js'
import { ON_WARNING } from '../../base/transport-warnings.js'
import type { Transport, TransportLocal } from '../../interfaces/transport.js'

/** Creates a transport for a node, not yet started, and the address at which the others reach it. */
export interface TransportFactory {
  /**
   * Creates a transport for the node `id`. To simulate a restart, the suite stops that transport and calls this again
   * with the same id.
   */
  transport(id: NodeId): Promise<{ readonly transport: Transport; readonly address: string }>
  /** Called after the case, even if it failed, once every transport has been stopped. */
  destroy?(): Promise<void>
}

type PeerState = 'up' | 'closed' | 'reset'

/** How long the suite waits for an expected event, in ms. */
const PATIENCE_MS = 15_000
/** Interval at which a message is resent until it arrives, in ms, because a transport may lose messages. */
const REPEAT_MS = 20

/** A stand-in for a Raft node, from start to stop, that only records what its transport delivers. */
class StubNode implements TransportLocal {
  readonly id: NodeId
  readonly clusterId = 'conformance'
  readonly storeId: string
  readonly transport: Transport
  readonly address: string
  readonly received: { readonly from: NodeId; readonly message: Message }[] = []
  readonly statuses: { readonly id: NodeId; readonly status: PeerState }[] = []
  /** The `bootCount` from each handshake that this node has accepted. */
  readonly bootsSeen: number[] = []
  /** The `bootCount` that this node sends in its next handshake. */
  bootCount = 1
  /** Whether this node rejects every handshake. */
  isRefusing = false
  refusals = 0
  /** Called with each message, within `receive`. */
  onReceive: (from: NodeId, message: Message) => void = () => undefined
  readonly #onChange: () => void

  constructor(id: NodeId, { transport, address }: { transport: Transport; address: string }, onChange: () => void) {
    this.id = id
    this.storeId = `store-of-${id}`
    this.transport = transport
    this.address = address
    this.#onChange = onChange
    // The cases provoke refusals, which a TcpTransport would otherwise report as process warnings.
    Object.assign(this, { [ON_WARNING]: () => undefined })
  }

  get hello(): Uint8Array<ArrayBuffer> {
    return encodeHello({
      minVersion: 1,
      maxVersion: 1,
      clusterId: this.clusterId,
      nonce: '',
      nodeId: this.id,
      storeId: this.storeId,
      bootCount: this.bootCount,
      bootstrapDigest: '',
      maxMessageBytes: Math.min(this.transport.maxMessageBytes, Number.MAX_SAFE_INTEGER),
    })
  }

  accept(hello: Uint8Array): NodeId {
    const { nodeId, bootCount } = decodeHello(hello)
    if (this.isRefusing) {
      this.refusals += 1
      this.#onChange()
      throw new RaftError('RAFT_IDENTITY', `'${this.id}' rejects every peer in this case`)
    }
    this.bootsSeen.push(bootCount)
    this.#onChange()
    return nodeId
  }

  receive(from: NodeId, message: Message): void {
    this.received.push({ from, message })
    this.onReceive(from, message)
    this.#onChange()
  }

  peerStatus(id: NodeId, status: PeerState): void {
    this.statuses.push({ id, status })
    this.#onChange()
  }

  /** Sends a message to the peer, passing its address to the transport. */
  sendTo(peer: StubNode, message: Message): void {
    this.transport.send({ id: peer.id, address: peer.address }, message)
  }

  /** Returns the sequence numbers of the messages received from `id`, in arrival order. */
  numbersFrom(id: NodeId): readonly number[] {
    return this.received.flatMap(({ from, message }) => (from === id && 'number' in message ? [message.number] : []))
  }

  statusesOf(peer: NodeId): readonly PeerState[] {
    return this.statuses.filter(({ id }) => id === peer).map(({ status }) => status)
  }
}

/** Creates and stops the stub nodes and transports of one test case. */
export class TransportFixture {
  readonly #factory: Promise<TransportFactory>
  readonly #nodes: StubNode[] = []
  readonly #waiting = new Set<() => void>()

  constructor(factory: Promise<TransportFactory>) {
    this.#factory = factory
    // Mark the factory's promise as handled. If the test case fails before awaiting it, an unhandled rejection would
    // hide that failure.
    factory.catch(() => undefined)
  }

  /** Creates a node without starting its transport. */
  async node(id: NodeId): Promise<StubNode> {
    const factory = await this.#factory
    const node = new StubNode(id, await factory.transport(id), () => {
      for (const look of [...this.#waiting]) look()
    })
    this.#nodes.push(node)
    return node
  }

  async started(id: NodeId): Promise<StubNode> {
    const node = await this.node(id)
    await node.transport.start(node)
    return node
  }

  /** Returns two started nodes that have exchanged both a control message and a bulk message in each direction. */
  async pair(): Promise<readonly [StubNode, StubNode]> {
    const a = await this.started('a')
    const b = await this.started('b')
    await this.connect(a, b)
    await this.connect(b, a)
    return [a, b]
  }

  /** Keeps sending a control message and a bulk message until one of each has arrived. */
  async connect(from: StubNode, to: StubNode): Promise<void> {
    const before = to.received.length
    await this.until(
      () => {
        const types = to.received.slice(before).flatMap((each) => (each.from === from.id ? [each.message.type] : []))
        return types.includes('readIndexRequest') && types.includes('proposeRequest')
      },
      `messages of '${from.id}' arrive at '${to.id}' on both lanes`,
      () => {
        from.sendTo(to, control(0))
        from.sendTo(to, bulk(0, 1))
      },
    )
  }

  /** Resolves when `condition` holds, checking it on every node event. Calls `repeat` periodically until then. */
  until(condition: () => boolean, what: string, repeat: () => void = () => undefined): Promise<void> {
    return new Promise((resolve, reject) => {
      const end = (error: Error | null): void => {
        clearInterval(repeating)
        clearTimeout(giveUp)
        this.#waiting.delete(look)
        if (error === null) resolve()
        else reject(error)
      }
      const look = (): void => {
        if (condition()) end(null)
      }
      const repeating = setInterval(() => {
        repeat()
        look()
      }, REPEAT_MS)
      const giveUp = setTimeout(
        () => end(new Error(`timed out after ${PATIENCE_MS} ms waiting until ${what}`)),
        PATIENCE_MS,
      )
      this.#waiting.add(look)
      repeat()
      look()
    })
  }

  /**
   * Waits until all in-flight messages have arrived, by sending further control and bulk messages in both directions
   * and waiting for those.
   */
  async settle(from: StubNode, to: StubNode): Promise<void> {
    await this.connect(from, to)
    await this.connect(to, from)
  }

  async finish(): Promise<void> {
    const results = await Promise.allSettled(this.#nodes.map(({ transport }) => transport.stop()))
    const factory = await this.#factory.catch(() => null)
    await factory?.destroy?.()
    for (const result of results) if (result.status === 'rejected') throw result.reason
  }
}

/** Returns a small numbered message, of a type that transports send as control traffic. */
export function control(number: number): ReadIndexRequest {
  return { type: 'readIndexRequest', term: 1, boot: 1, number, byLease: false }
}

/** Returns a message with `sizeBytes` of payload, of a type that transports send as bulk traffic. */
export function bulk(number: number, sizeBytes: number): ProposeRequest {
  return {
    type: 'proposeRequest',
    term: 1,
    boot: 1,
    number,
    entryType: 'command',
    commands: [new Uint8Array(sizeBytes).fill(number)],
  }
}
