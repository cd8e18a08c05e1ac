// A Raft transport wrapper that reports refused handshakes and new connections, for which the library has no events. It
// reports only peers that have passed the port's authentication.
import { isRaftError, type Message, type TransportLocal } from 'helios-raft'
import { TcpTransport } from 'helios-raft/tcp'

export interface TransportObserver {
  /** Called when this node refuses a peer because it belongs to another cluster. */
  onForeignPeer?(): void
  /**
   * Called when a peer refuses this node's handshake and includes a hint with the refusal. If this node has no cluster,
   * that means the peer's cluster already has a member with this node's id but a different store.
   */
  onRefusalHint?(): void
  onPeerStatus?(id: string, isUp: boolean): void
  /** Called for each incoming message. Returning true hides the message from the Raft node. */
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
      peerStatus: (id, status, isPlanned) => {
        if (status === 'up') this.#connected.add(id)
        else this.#connected.delete(id)
        local.peerStatus(id, status, isPlanned)
        observer.onPeerStatus?.(id, status === 'up')
      },
    })
  }
}
