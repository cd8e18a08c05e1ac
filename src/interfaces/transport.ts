// How messages travel. A transport may lose, delay, duplicate and reorder; it must not corrupt, block or throw.
import type { Message } from '../core/messages.js'
import type { NodeId } from '../core/types.js'

/** What the node hands to its transport. */
export interface TransportLocal {
  /** Id of this node. */
  readonly id: NodeId
  /** Empty until the node belongs to a cluster. */
  readonly clusterId: string
  /** Distinguishes this node's store from a new one under the same id. */
  readonly storeId: string
  /**
   * The first bytes on each connection, from both ends, before any message; at most 512. They can change: read them
   * again for each connection.
   */
  readonly hello: Uint8Array<ArrayBuffer>
  /**
   * Checks a peer's hello and returns the peer's id. The transport is responsible for binding that id to a credential.
   * Throws RAFT_IDENTITY, RAFT_VERSION or RAFT_CORRUPTION: close the connection.
   */
  accept(hello: Uint8Array): NodeId
  /** Takes ownership of the message. Never throws. `from` must be what `accept` returned, never what the peer claims later. */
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
  /** Its most likely address. The hello proves who is there. */
  readonly address?: string | undefined
  /** Other possible addresses, most likely first. A transport that supports only `address` may ignore them. */
  readonly otherAddresses?: readonly string[] | undefined
}

/** Carries messages between nodes. It may lose, delay, repeat and reorder them. */
export interface Transport {
  /** Largest encoded message that it carries, bytes. It drops larger ones. */
  readonly maxMessageBytes: number
  /** Where it listens, `host:port`, if known; read only after `start`. The node warns when its members dial another port. */
  readonly address?: string | undefined
  /**
   * Explains why no node could ever be dialled at an address, as the end of a sentence that begins "the address … ";
   * null if the address is valid. Called before an address enters a configuration. Without this method every address is
   * accepted.
   */
  addressProblem?(address: string): string | null
  /** Called once. Rejects when it can't listen. */
  start(local: TransportLocal): Promise<void>
  /**
   * Never throws and never waits. Without `address`: uses the connection on which that peer last sent something. The
   * node does not change the message afterwards.
   */
  send(to: Destination, message: Message): void
  /**
   * Opens a connection to that peer and exchanges hellos, without sending a message. Never throws and never waits; a failure isn't
   * retried. A restarted member calls it for each voter, and the leader sends it a heartbeat as soon as its own transport reports
   * `peerStatus(id, 'up')`. Without this method the leader finds the member with its next attempt to dial.
   */
  announceTo?(to: Destination): void
  /**
   * Whether that peer, identified by its hello, answers at `address` now. Carries no messages and does not affect the
   * connections that do. Never rejects, and resolves to false after a few seconds without an answer. Without this
   * method the node can't tell.
   */
  answersAt?(id: NodeId, address: string): Promise<boolean>
  /**
   * Identifies the node at `address` by its hello. Rejects with a human-readable reason if nobody answers or one end
   * refuses the other; a refusal's code is included in the text. Carries no messages. A node needs this to join a
   * cluster when it knows only an address. It must also work if that node has this node's id: that is how a clone finds
   * its original.
   */
  whoIsAt?(address: string): Promise<NodeId>
  /**
   * The addresses that a name currently resolves to, in any order. Never rejects: it resolves with just `address` if
   * that contains no name, or the lookup fails. A joining node tries all of them. Without this method it tries
   * `address`.
   */
  addressesOf?(address: string): Promise<readonly string[]>
  /** Ends every connection and timer. Idempotent, and works without `start`. The node waits for it no longer than 2 × electionTimeoutMs. */
  stop(): Promise<void>
}
