// A Raft transport that reports connection attempts from another cluster, whose peers the library refuses. By then they
// have passed whatever authentication the port requires.
import { isRaftError, type TransportLocal } from 'helios-raft'
import { TcpTransport } from 'helios-raft/tcp'

export class ObservedTransport extends TcpTransport {
  readonly #onForeignPeer: () => void
  readonly #connected = new Set<string>()

  /** @param onForeignPeer - called when a peer is refused because it belongs to another cluster */
  constructor(options: ConstructorParameters<typeof TcpTransport>[0], onForeignPeer: () => void) {
    super(options)
    this.#onForeignPeer = onForeignPeer
  }

  /** Whether a peer is connected. */
  get hasPeers(): boolean {
    return this.#connected.size > 0
  }

  override start(local: TransportLocal): Promise<void> {
    const onForeignPeer = this.#onForeignPeer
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
          if (isRaftError(error, 'RAFT_IDENTITY')) onForeignPeer()
          throw error
        }
      },
      receiveRefusalHint: (hint, address) => local.receiveRefusalHint?.(hint, address),
      receive: (from, message) => local.receive(from, message),
      peerStatus: (id, status) => {
        if (status === 'up') this.#connected.add(id)
        else this.#connected.delete(id)
        local.peerStatus(id, status)
      },
    })
  }
}
