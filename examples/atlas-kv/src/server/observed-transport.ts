// A Raft transport that reports what the library handles without an event: refused handshakes and new connections. By
// then the other side has passed whatever authentication the port requires.
import { isRaftError, type Message, type TransportLocal } from 'helios-raft'
import { TcpTransport } from 'helios-raft/tcp'

export interface TransportObserver {
  /** Called when this node refuses a peer because it belongs to another cluster. */
  onForeignPeer?(): void
  /**
   * Called when a peer refuses this node with a hint. A node without a cluster gets one only if its id is a member's,
   * and its store isn't.
   */
  onRefusalHint?(): void
  onPeerStatus?(id: string, isUp: boolean): void
  /** Returns true to keep the message from the node. */
  intercepts?(from: string, message: Message): boolean
}

export class ObservedTransport extends TcpTransport {
  readonly #observer: TransportObserver
  readonly #connected = new Set<string>()

  constructor(options: ConstructorParameters<typeof TcpTransport>[0], observer: TransportObserver) {
    super(options)
    this.#observer = observer
  }

  /** Whether a peer is connected. */
  get hasPeers(): boolean {
    return this.#connected.size > 0
  }

  override start(local: TransportLocal): Promise<void> {
    const observer = this.#observer
    return super.start({
      id: local.id,
      get clusterId() {
        return local.clusterId
      },
      get storeId() {
        return local.storeId
      },
      // A getter, because the value changes when the node joins a cluster.
      get hello() {
        return local.hello
      },
      accept: (hello) => {
        try {
          return local.accept(hello)
        } catch (error) {
          if (isRaftError(error, 'RAFT_IDENTITY')) observer.onForeignPeer?.()
          throw error
        }
      },
      receiveRefusalHint: (hint, address) => {
        local.receiveRefusalHint?.(hint, address)
        observer.onRefusalHint?.()
      },
      receive: (from, message) => {
        if (observer.intercepts?.(from, message) !== true) local.receive(from, message)
      },
      peerStatus: (id, status) => {
        if (status === 'up') this.#connected.add(id)
        else this.#connected.delete(id)
        local.peerStatus(id, status)
        observer.onPeerStatus?.(id, status === 'up')
      },
    })
  }
}
