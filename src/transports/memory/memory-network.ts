// An in-process network with fault injection for tests: seeded latency and loss, partitions, and one-way cuts. Messages
// are serialized, so that a receiver can't alias the sender's data (H96), and whatever works here also works over a
// real network. Browser-compatible.
import type { NodeId } from '../../core/types.js'
import type { Transport } from '../../interfaces/transport.js'
import { Links, type MemoryNetworkOptions } from './links.js'
import { Mailbox } from './mailbox.js'
import { type Exchange, MemoryTransport } from './memory-transport.js'

/**
 * Connects nodes in one process. Get each node's transport with `network.transport(id)`. `Member.address` is ignored.
 */
export class MemoryNetwork {
  readonly #links: Links
  readonly #exchange: Exchange

  /** @throws RaftError RAFT_INVALID_OPTION */
  constructor(options: MemoryNetworkOptions = {}) {
    this.#links = new Links(options)
    this.#exchange = { links: this.#links, mailbox: new Mailbox(), started: new Map() }
  }

  /** Creates a transport for one run of the node `id`. A restarted node needs a new one. */
  transport(id: NodeId): Transport {
    return new MemoryTransport(id, this.#exchange)
  }

  /**
   * Partitions the network, so that only nodes in the same group reach each other. A node in no group is isolated.
   * Replaces any earlier partition.
   */
  partition(...groups: readonly (readonly NodeId[])[]): void {
    this.#links.partition(groups)
  }

  /** Cuts one direction of a link: messages from `from` to `to` are lost, including those in flight. */
  cut(from: NodeId, to: NodeId): void {
    this.#links.cut(from, to)
  }

  /** Removes all partitions and cuts. */
  heal(): void {
    this.#links.heal()
  }
}
