// The IPC protocol between the benchmark driver and a node's process. Requests and replies share one channel and are
// numbered, so that several can be in flight.
import type { ReadConsistency } from 'helios-raft'
import type { IoEvent } from '../measure/hops.js'
import type { Load } from '../measure/load.js'
import type { WritePath } from './accounts.js'
import type { CodecName } from './codecs.js'
import type { Credentials } from './protection.js'
import type { Store } from './stores.js'

/** The configuration that a process receives on its command line. */
export interface Setup {
  /** Ids of the nodes in this process. Several nodes communicate in memory; a single node listens on TCP. */
  readonly ids: readonly string[]
  /** Folder of the built checkout whose library is measured. */
  readonly checkout: string
  readonly codec: CodecName
  readonly store: Store
  readonly directory: string
  /** The previous listen address, on a restart. @defaultValue a free port */
  readonly listen?: string | undefined
  /** Credentials for mutual authentication between a TCP node and its peers. */
  readonly credentials: Credentials
  readonly state: StateShape
  /** Whether nodes take snapshots automatically, which is the library's default. */
  readonly takesSnapshots: boolean
  /** Raises the limits of the nodes and their transport to admit such a command. @defaultValue the library's limits */
  readonly largestCommandBytes?: number | undefined
}

/**
 * If `keys` is null, the state is a counter. Otherwise it holds the last value of each key, and starts with `keys`
 * values of `valueBytes` each.
 */
export interface StateShape {
  readonly keys: number | null
  readonly valueBytes: number
  /** Replaces either with a few accounts in `createStateMachine`. @defaultValue false */
  readonly isPlain?: boolean
}

/** Between these two calls, the process records timestamps of its socket and disk activity. */
export interface IoTraceCalls {
  readonly beginMoments: [request: object, reply: null]
  readonly endMoments: [request: object, reply: readonly IoEvent[]]
}

/** Request and reply of each call. `on` is the id of the target node within the process. */
export interface Calls extends IoTraceCalls {
  readonly listen: [request: object, reply: string]
  /** Resolves when the nodes are ready or, without `untilReady`, when they have started. */
  readonly start: [request: StartRequest, reply: Started]
  readonly status: [request: OnNode, reply: NodeView]
  readonly usage: [request: { readonly afterGc: boolean }, reply: Usage]
  /** Gives the process the heap of a service that has run for long: live objects, and a full collection. */
  readonly age: [request: { readonly liveMebibytes: number }, reply: null]
  readonly load: [request: LoadRequest, reply: Load]
  /** Stops the load that is in progress. */
  readonly endLoad: [request: object, reply: null]
  /** Keeps this many password hashes in flight, until the next call. */
  readonly hash: [request: { readonly count: number }, reply: null]
  readonly watchStalls: [request: object, reply: null]
  /** Ends `watchStalls`, and resolves with the longest turn of the event loop since then. */
  readonly longestStallMs: [request: object, reply: number]
  /** Writes the given number of entries as fast as possible. */
  readonly fill: [request: OnNode & { readonly entries: number; readonly commandBytes?: number }, reply: null]
  /** Resolves when a write that begins after this call is committed. */
  readonly firstCommit: [request: OnNode, reply: null]
  readonly snapshot: [request: OnNode, reply: SnapshotTaken]
  /** Proposes while no follower responds. Resolves with the memory retained per pending proposal, in bytes. */
  readonly hold: [request: HoldRequest, reply: number]
  /** Starts profiling if `file` is null; otherwise stops profiling and writes the profile to `file`. */
  readonly profile: [request: { readonly file: string | null }, reply: null]
  readonly stop: [request: object, reply: null]
}

interface OnNode {
  readonly on: string
}

export interface StartRequest {
  readonly bootstrap: readonly { readonly id: string; readonly address: string }[]
  readonly untilReady: boolean
}

export interface Started {
  readonly leader: string | null
  /** Time until the stores are open and the node is listening. */
  readonly startMs: number
  /** Time until the node is ready and has applied its whole log; NaN without `untilReady`. */
  readonly readyMs: number
}

export interface LoadRequest extends OnNode {
  readonly callers: number
  readonly seconds: number
  /** @defaultValue 256 */
  readonly commandBytes?: number | undefined
  /** Number of keys that the commands cycle through. @defaultValue all commands are the same */
  readonly keys?: number | undefined
  /** If set, the load consists of reads at this consistency level instead of proposals. */
  readonly read?: ReadConsistency | undefined
  /** How the commands of a plain state are sent. Required for its writes. */
  readonly path?: WritePath | undefined
  /** Whether to measure the longest stall of the event loop. @defaultValue false */
  readonly watchesStalls?: boolean | undefined
}

export interface HoldRequest extends OnNode {
  readonly proposals: number
  readonly commandBytes: number
  /** Output path for a heap profile of the objects that the proposals retain. @defaultValue no profile is taken */
  readonly profile?: string | undefined
}

/** A summary of a node's status. */
export interface NodeView {
  readonly role: string
  readonly leader: string | null
  readonly commitIndex: number
  readonly lastApplied: number
  readonly snapshotIndex: number
  readonly currentTerm: number
  readonly isReady: boolean
  /** Number of proposals still pending on this node. */
  readonly pendingProposals: number
}

/** A process's cumulative resource usage and its current memory. */
export interface Usage {
  readonly cpuUs: number
  /** Number of log writes. With a durable store, each is one fsync. */
  readonly logWrites: number
  /** Number of messages sent to peers, one frame each. */
  readonly messages: number
  /** Number of V8's full garbage collections. */
  readonly fullCollections: number
  /** Memory used by JavaScript objects and buffers, in bytes. */
  readonly heapBytes: number
  /** Resident memory of the whole process, in bytes. */
  readonly residentBytes: number
  /**
   * Time to receive the last snapshot from a leader, from the first chunk until it was stored, in ms; 0 if none was
   * received.
   */
  readonly receivingMs: number
}

interface SnapshotTaken {
  readonly sizeBytes: number
  readonly seconds: number
}

export type CallName = keyof Calls
export interface IpcResponse {
  readonly number: number
  readonly reply: unknown
}
