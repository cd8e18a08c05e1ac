// A connection's state apart from its socket (id, name, protocol), and the view of the server that its commands get.
// Nothing of it is replicated.
import type { CallOptions, LogIndex, RaftStatus, ReadConsistency } from 'helios-raft'
import type { Access } from '../access/access.js'
import type { Identity } from '../access/rights.js'
import type { Administration } from '../admin/administration.js'
import type { Gatekeeper } from '../doors/gatekeeper.js'
import type { DataRoom } from '../node/data-room.js'
import type { KvStateMachine } from '../state-machine/kv-state-machine.js'
import type { DataVersion } from './data-version.js'
import type { Transaction } from './transaction.js'

export interface Session {
  readonly id: number
  /** `host:port` of the client and of this server. */
  readonly address: string
  readonly localAddress: string
  /** Whether the client came by TLS. */
  readonly isEncrypted: boolean
  /** Ms of the server's monotonic clock. */
  readonly connectedAt: number
  /** Latin-1, like everything that clients send. */
  name: string
  libraryName: string
  libraryVersion: string
  lastCommand: string
  protocol: 2 | 3
  /** Set by QUIT: the connection ends when its replies are sent. */
  isClosing: boolean
  /** Level of this connection's reads; null for the server's. */
  readConsistency: ReadConsistency | null
  /** Index of its last acknowledged write; 0 before the first. */
  lastWriteIndex: LogIndex
  /** Who the client is, as of the last parsed command; null until it authenticates. */
  identity: Identity | null
  /** Memory of what the connection holds for its client, about: input that waits, and replies. */
  heldBytes: number
  /** The database that SELECT chose, as of the last parsed command. */
  database: number
  readonly transaction: Transaction
  readonly host: RespHost
}

/** The view of the server that a connection's commands get. */
export interface RespHost {
  readonly version: string
  readonly settings: RespSettings
  readonly machine: Pick<KvStateMachine, 'state' | 'scripts'>
  readonly dataVersion: DataVersion
  readonly room: DataRoom
  readonly admin: Administration
  readonly access: Access
  /** Verifies signed requests. */
  readonly gatekeeper: Gatekeeper
  /** Whether the node is still starting, and serves nothing yet. */
  readonly isLoading: boolean
  /** Ms of a monotonic clock. */
  readonly now: () => number
  status(): RaftStatus
  /** Resolves when this node has applied all that was answered anywhere before the call. @throws RaftError */
  catchUp(): Promise<void>
  /** How many voters hold an index durably, this node included. @throws RaftError */
  replicas(index: LogIndex, count: number, options: CallOptions): Promise<number>
  sessions(): Iterable<Session>
  /** Takes an error that should not have happened. Never throws. */
  report(error: unknown): void
  readonly counters: RespCounters
}

export interface RespSettings {
  readonly port: number
  readonly readConsistency: ReadConsistency
  readonly followerWrites: 'forward' | 'reject' | 'moved'
  /** False for a node that was told to stay alone. */
  readonly isRaftEnabled: boolean
  /** Largest command of the log, bytes. */
  readonly commandBytes: number
  /** Maximum connections served; HTTP clients count against it when file descriptors are scarce. */
  readonly maxClients: number
}

export interface RespCounters {
  connectionsReceived: number
  connectionsRejected: number
  commandsProcessed: number
  /** Closed because all connections held too much. */
  clientsEvicted: number
  /** Closed because they didn't take their replies. */
  clientsStalled: number
  /** Those in a WAIT now. */
  clientsBlocked: number
  /** Closed because they sent invalid RESP. */
  protocolErrors: number
  readonly errors: ErrorCounts
}

/**
 * How many commands failed because the cluster or this node couldn't run them at the time, by the error's first word. Client mistakes
 * aren't counted.
 */
interface ErrorCounts {
  /** More writes than can be committed in time. */
  BUSY: number
  /** The memory is full. */
  OOM: number
  CLUSTERDOWN: number
  /** The outcome is unknown after these two. */
  TIMEOUT: number
  UNKNOWN: number
}

export const newCounters = (): RespCounters => ({
  connectionsReceived: 0,
  connectionsRejected: 0,
  commandsProcessed: 0,
  clientsEvicted: 0,
  clientsStalled: 0,
  clientsBlocked: 0,
  protocolErrors: 0,
  errors: { BUSY: 0, OOM: 0, CLUSTERDOWN: 0, TIMEOUT: 0, UNKNOWN: 0 },
})

export function countError({ errors }: RespCounters, text: string, count: number): void {
  const word = text.slice(0, text.indexOf(' '))
  // A script may answer with any word.
  if (Object.hasOwn(errors, word)) errors[word as keyof ErrorCounts] += count
}
