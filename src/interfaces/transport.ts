// The transport interface. A transport may lose, delay, duplicate and reorder messages, but must not corrupt them,
// block or throw.
import type { Message } from '../core/messages.js'
import type { NodeId } from '../core/types.js'

/** The identity and callbacks that a node gives to its transport. */
export interface TransportLocal {
  /** Id of this node. */
  readonly id: NodeId
  /** Id of the cluster. Empty until the node belongs to one. */
  readonly clusterId: string
  /** Distinguishes this node's store from a new one under the same id. */
  readonly storeId: string
  /**
   * The handshake that each side sends on a new connection before any message; at most 512 bytes. It can change, so
   * read it again for each connection.
   */
  readonly hello: Uint8Array<ArrayBuffer>
  /**
   * Validates a peer's hello and returns the peer's id. The transport is responsible for binding that id to a
   * credential. If this throws (RAFT_IDENTITY, RAFT_VERSION or RAFT_CORRUPTION), close the connection. If the error
   * has a string `hint`, at most 448 ASCII characters, first send that to the peer (`receiveRefusalHint`).
   */
  accept(hello: Uint8Array): NodeId
  /**
   * Delivers the hint that an authenticated peer sent when it refused this node's hello. Never throws. If a transport
   * doesn't deliver hints, a member that lost its disk is re-added only once it connects directly to the leader.
   * @param address - the address that this side dialled, if it did
   */
  receiveRefusalHint?(hint: string, address?: string): void
  /**
   * Delivers a message to the node, which takes ownership of it. Never throws. `from` must be the id that `accept`
   * returned, never one that the peer claims later.
   */
  receive(from: NodeId, message: Message): void
  /**
   * Reports that a connection was established (`up`), closed locally (`closed`), or closed by the peer with FIN or RST
   * (`reset`). A `reset` may trigger an early election.
   * @param isPlanned - whether the peer had called `announceStop`. It affects only what is logged.
   */
  peerStatus(id: NodeId, status: 'up' | 'closed' | 'reset', isPlanned?: boolean): void
}

/** The peer that a message is for. */
export interface Destination {
  /** Id of the peer. */
  readonly id: NodeId
  /** The peer's most likely address. The hello verifies which node is actually there. */
  readonly address?: string | undefined
  /** Other possible addresses, most likely first. A transport that supports only `address` may ignore them. */
  readonly otherAddresses?: readonly string[] | undefined
}

/** Carries messages between nodes. It may lose, delay, duplicate and reorder them. */
export interface Transport {
  /** Maximum size of an encoded message, in bytes. Larger messages are dropped. */
  readonly maxMessageBytes: number
  /**
   * Listen address as `host:port`, if known; read only after `start`. A joining node offers it to the leader, unless
   * the option `addresses` lists that node. The node warns if other members dial a different port.
   */
  readonly address?: string | undefined
  /**
   * Whether the operating system chooses the listen port, so that no earlier cluster can know this node's address. If
   * not, and the transport implements `answersAt`, a node with an empty store waits 1.5 s for an existing cluster to
   * dial it before it creates a new one.
   */
  readonly hasEphemeralPort?: boolean | undefined
  /**
   * Returns why `address` can never be dialled, or null if it is valid. The text must complete the sentence "the
   * address … ". Called before an address enters a configuration. Without this method every address is accepted.
   */
  addressProblem?(address: string): string | null
  /** Starts listening. Called once. Rejects if the transport can't listen. */
  start(local: TransportLocal): Promise<void>
  /**
   * Sends a message. Never throws or blocks. Without `address`, uses the connection on which the peer last sent
   * something. The node does not modify the message afterwards.
   */
  send(to: Destination, message: Message): void
  /**
   * Opens a connection to a peer and exchanges hellos, without sending a message. Never throws or blocks, and doesn't
   * retry on failure. A restarted member calls it for each voter, and the leader sends that member a heartbeat as soon
   * as its own transport reports `peerStatus(id, 'up')`. Without this method, the leader finds the member on its next
   * dial attempt.
   */
  announceTo?(to: Destination): void
  /**
   * Resolves to whether the peer, identified by its hello, currently responds at `address`. Carries no messages and
   * does not affect other connections. Never rejects, and resolves to false after a few seconds without a response.
   * The node calls it after a member has connected, and about once a minute. Without this method, the node can't check
   * addresses.
   */
  answersAt?(id: NodeId, address: string): Promise<boolean>
  /**
   * Resolves to the id of the node at `address`, taken from its handshake; no Raft messages are exchanged. A node needs
   * this method to join a cluster when it knows only an address. It must also work if the remote node has this node's
   * id, because a node started from a cloned disk uses it to detect that the original is still running.
   *
   * Rejects with a human-readable reason if there is no response or either side refuses the other; the text includes
   * the refusal's code. If a node may exist at the address despite the failure, as after a timeout or a temporary DNS
   * failure, the error must be a RaftError RAFT_TIMEOUT. The bootstrap node takes other errors as proof that no
   * cluster is there.
   */
  whoIsAt?(address: string): Promise<NodeId>
  /**
   * Resolves the host name in `address` to its current addresses, in any order. Never rejects: if there is no host name
   * or the lookup fails, the result is just `address`. A joining node tries all of them. Without this method, it tries
   * only `address`.
   */
  addressesOf?(address: string): Promise<readonly string[]>
  /**
   * Returns the expiry of this node's certificate, if it has one, and the peers that it currently can't dial because one
   * side refuses the other's credentials. They become `certificate` and `credentialRefusals` of the node's status.
   * Called for each `status()`, so it must be cheap. Never throws. Without this method, refused credentials look like a
   * partition or a wrong address.
   */
  credentialStatus?(): {
    readonly certificate?: { readonly expiresAtMs: number; readonly renewAtMs: number } | undefined
    readonly refusals: readonly { readonly peer: NodeId; readonly address: string; readonly reason: string }[]
  }
  /**
   * Notifies the connected peers that this node is stopping gracefully, and resolves once they know. The node waits at
   * most heartbeatIntervalMs for it, and then calls `stop`. A recent leader waits up to electionTimeoutMs, and answers
   * forwarded proposals meanwhile. Without this method those may end as `unknown`, and peers warn as after a crash.
   */
  announceStop?(): Promise<void>
  /**
   * Closes all connections and cancels all timers. Idempotent, and works without `start`. The node waits for it at most
   * 2 × electionTimeoutMs.
   */
  stop(): Promise<void>
}
