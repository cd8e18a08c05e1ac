// A connection's state apart from its socket (id, name, protocol), and the view of the server that its commands use.
// None of it is replicated.
import type { CallOptions, LogIndex, RaftStatus, ReadConsistency } from 'helios-raft'
import type { Access } from '../access/access.js'
import type { Identity } from '../access/rights.js'
import type { Administration } from '../admin/administration.js'
import type { SignatureVerifier } from '../net/signature-verifier.js'
import type { DataCapacity } from '../node/data-capacity.js'
import type { KvStateMachine } from '../state-machine/kv-state-machine.js'
import type { DataVersion } from './data-version.js'
import type { Transaction } from './transaction.js'

export interface Session {
  readonly id: number
  /** `host:port` of the client and of this server. */
  readonly address: string
  readonly localAddress: string
  /** Whether the client connected over TLS. */
  readonly isEncrypted: boolean
  /** Connection time on the server's monotonic clock, in ms. */
  readonly connectedAt: number
  /** The client's name. Latin-1, like everything that clients send. */
  name: string
  libraryName: string
  libraryVersion: string
  lastCommand: string
  protocol: 2 | 3
  /** Set by QUIT: the connection closes once its replies have been sent. */
  isClosing: boolean
  /** Read consistency of this connection, or null for the server's default. */
  readConsistency: ReadConsistency | null
  /** Log index of the connection's last acknowledged write, or 0 before the first. */
  lastWriteIndex: LogIndex
  /** The client's identity as of the last parsed command, or null until it authenticates. */
  identity: Identity | null
  /** Approximate memory that the connection holds in pending input and replies. */
  heldBytes: number
  /** The database that SELECT chose, as of the last parsed command. */
  database: number
  readonly transaction: Transaction
  readonly host: RespHost
}

/** The view of the server that commands use. */
export interface RespHost {
  readonly version: string
  readonly settings: RespSettings
  readonly machine: Pick<KvStateMachine, 'state' | 'scripts'>
  readonly dataVersion: DataVersion
  readonly room: DataCapacity
  readonly admin: Administration
  readonly access: Access
  /** Verifies signed requests. */
  readonly gatekeeper: SignatureVerifier
  /** Whether the node is still starting up and not serving yet. */
  readonly isLoading: boolean
  /** Returns monotonic time, in ms. */
  readonly now: () => number
  status(): RaftStatus
  /** Resolves when this node has applied every write that any node acknowledged before the call. @throws RaftError */
  catchUp(): Promise<void>
  /** Resolves with the number of voters that have durably stored an index, including this node. @throws RaftError */
  replicas(index: LogIndex, count: number, options: CallOptions): Promise<number>
  sessions(): Iterable<Session>
  /** Reports an unexpected error. Never throws. */
  report(error: unknown): void
  readonly counters: RespCounters
}

export interface RespSettings {
  readonly port: number
  readonly readConsistency: ReadConsistency
  readonly followerWrites: 'forward' | 'reject' | 'moved'
  /** False for a node that is configured to run standalone. */
  readonly isRaftEnabled: boolean
  /** Maximum size of a command in the log, in bytes. */
  readonly commandBytes: number
  /** Maximum connections served; HTTP clients count against it when file descriptors are scarce. */
  readonly maxClients: number
}

export interface RespCounters {
  connectionsReceived: number
  connectionsRejected: number
  commandsProcessed: number
  /** Clients disconnected because total client memory exceeded its limit. */
  clientsEvicted: number
  /** Clients disconnected because they didn't read their replies. */
  clientsStalled: number
  /** Clients currently blocked in WAIT. */
  clientsBlocked: number
  /** Clients disconnected because they sent invalid RESP. */
  protocolErrors: number
  readonly errors: ErrorCounts
}

/**
 * Counts of commands that failed because the cluster or this node couldn't run them at the time, keyed by error prefix.
 * Client errors aren't counted.
 */
interface ErrorCounts {
  /** Rejected because there were more writes than could be committed in time. */
  BUSY: number
  /** Rejected because memory was full. */
  OOM: number
  CLUSTERDOWN: number
  /** TIMEOUT and UNKNOWN both leave the outcome unknown. */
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
  // A script can return an error with any prefix.
  if (Object.hasOwn(errors, word)) errors[word as keyof ErrorCounts] += count
}
