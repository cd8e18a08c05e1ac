// How messages travel. A transport may lose, delay, duplicate and reorder; it must not corrupt, block or throw.
import type { Message } from '../core/messages.js'
import type { NodeId } from '../core/types.js'

/** What the node hands to its transport. */
export interface TransportLocal {
  /** Id of this node. */
  readonly id: NodeId
  /** Empty until the node belongs to a cluster. */
  readonly clusterId: string
  /** Tells the store of this node from a new one under the same id. */
  readonly storeId: string
  /**
   * The first bytes on each connection, from both ends, before any message; at most 512. They can change: read them anew
   * for each connection.
   */
  readonly hello: Uint8Array<ArrayBuffer>
  /**
   * Checks a peer's hello and returns the peer's id. To bind that id to a credential is up to the transport. Throws
   * RAFT_IDENTITY, RAFT_VERSION or RAFT_CORRUPTION: close the connection.
   */
  accept(hello: Uint8Array): NodeId
  /** Takes ownership of the message. Never throws. */
  receive(from: NodeId, message: Message): void
  /**
   * A connection came up, was closed by us, or was ended by the other side: `reset`, FIN or RST. That may start an
   * early election.
   */
  peerStatus(id: NodeId, status: 'up' | 'closed' | 'reset'): void
}

/** The peer that a message is for. */
export interface Destination {
  /** Id of the peer. */
  readonly id: NodeId
  /** Where it is likeliest to be. The hello proves who is there. */
  readonly address?: string | undefined
  /** Where else it may be, the likeliest first. A transport that knows only `address` may leave them out. */
  readonly otherAddresses?: readonly string[] | undefined
}

/** Carries messages between nodes. It may lose, delay, repeat and reorder them. */
export interface Transport {
  /** Largest encoded message that it carries, bytes. */
  readonly maxMessageBytes: number
  /** Where it listens, `host:port`, if known; read only after `start`. The node warns when its members dial another port. */
  readonly address?: string | undefined
  /**
   * What is wrong with an address at which no node can ever be dialled, as the end of a sentence that begins "the
   * address … "; null if nothing is. Asked before an address enters a configuration. Without this method every address
   * is accepted.
   */
  addressProblem?(address: string): string | null
  /** Called once. Rejects when it can't listen. */
  start(local: TransportLocal): Promise<void>
  /**
   * Never throws and never waits. Without `address`: on the connection by which that peer last spoke. The node does not
   * change the message afterwards.
   */
  send(to: Destination, message: Message): void
  /**
   * Whether that peer itself, by its hello, answers at `address` now. Carries no messages and leaves the connections that do alone.
   * Never rejects, and resolves to false after some seconds without an answer. Without this method the node can't tell.
   */
  answersAt?(id: NodeId, address: string): Promise<boolean>
  /**
   * Who answers at `address` now, by its hello. Rejects with the reason, as people read it, when nobody does, or one end refuses the
   * other; then the text has the code of the refusal. Carries no messages. A node needs it to join a cluster of which it knows only an address.
   */
  whoIsAt?(address: string): Promise<NodeId>
  /**
   * The addresses that a name stands for now, in any order. Never rejects: it resolves with `address` alone where that has no name, or
   * none that can be looked up. A node that joins asks at all of them. Without this method it asks at `address`.
   */
  addressesOf?(address: string): Promise<readonly string[]>
  /** Ends every connection and timer. Idempotent. The node waits for it no longer than 2 × electionTimeoutMs. */
  stop(): Promise<void>
}
