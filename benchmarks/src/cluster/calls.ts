// What the driver of a cluster can ask a node's process: requests and replies over one channel, numbered, so that
// several can be under way.
import type { ReadConsistency } from 'helios-raft'
import type { Moment } from '../measure/hops.js'
import type { Load } from '../measure/load.js'
import type { Credentials } from './protection.js'
import type { Store } from './stores.js'

/** What a process gets on its command line. */
export interface Setup {
  /** The nodes in it. Several nodes reach each other in memory; a single node listens on TCP. */
  readonly ids: readonly string[]
  readonly store: Store
  readonly directory: string
  /** Where it listened before. @defaultValue a free port */
  readonly listen?: string | undefined
  /** How a single node knows others, and they know it. */
  readonly credentials: Credentials
  readonly state: StateShape
  /** Whether nodes take snapshots by themselves, as by default. */
  readonly takesSnapshots: boolean
}

/**
 * With `keys` null, the state is a counter. Otherwise it is the last value of each key, and begins with that many
 * values of `valueBytes`.
 */
export interface StateShape {
  readonly keys: number | null
  readonly valueBytes: number
}

/** Between these two, the process notes when it uses its sockets and its disk. */
export interface MomentCalls {
  readonly beginMoments: [request: object, reply: null]
  readonly endMoments: [request: object, reply: readonly Moment[]]
}

/** Request and reply of each call. `on` names a node of the process that is asked. */
export interface Calls extends MomentCalls {
  readonly listen: [request: object, reply: string]
  /** Resolves when the nodes serve, or, if that isn't waited for, when they have started. */
  readonly start: [request: StartRequest, reply: Started]
  readonly status: [request: OnNode, reply: NodeView]
  readonly usage: [request: { readonly afterGc: boolean }, reply: Usage]
  readonly load: [request: LoadRequest, reply: Load]
  /** Ends the load that is under way. */
  readonly endLoad: [request: object, reply: null]
  /** Writes that many entries as fast as it can. */
  readonly fill: [request: OnNode & { readonly entries: number; readonly commandBytes: number }, reply: null]
  /** Resolves when a write that begins after this call is committed. */
  readonly firstCommit: [request: OnNode, reply: null]
  readonly snapshot: [request: OnNode, reply: SnapshotTaken]
  /** Proposes while no follower answers. Resolves with the bytes of memory that each proposal holds. */
  readonly hold: [request: HoldRequest, reply: number]
  /** Without a file it begins a profile; with a file it ends the profile and writes it there. */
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
  /** Until the stores are open and the node listens. */
  readonly startMs: number
  /** Until it serves and has applied all of its log; NaN if that wasn't waited for. */
  readonly readyMs: number
}

export interface LoadRequest extends OnNode {
  readonly callers: number
  readonly seconds: number
  /** @defaultValue 256 */
  readonly commandBytes?: number | undefined
  /** The commands set these keys, one after the other. @defaultValue all commands are the same */
  readonly keys?: number | undefined
  /** Reads in place of proposals. */
  readonly read?: ReadConsistency | undefined
  /** Whether to measure the longest stall of the event loop. @defaultValue false */
  readonly watchesStalls?: boolean | undefined
}

export interface HoldRequest extends OnNode {
  readonly proposals: number
  readonly commandBytes: number
  /** Where a sample goes of the objects that the proposals hold. @defaultValue none is taken */
  readonly profile?: string | undefined
}

/** How far a node has got. */
export interface NodeView {
  readonly role: string
  readonly leader: string | null
  readonly commitIndex: number
  readonly lastApplied: number
  readonly snapshotIndex: number
  readonly currentTerm: number
  readonly isReady: boolean
  /** Calls on this node that aren't answered yet. */
  readonly pendingProposals: number
}

/** What a process has used since it began, and what it holds now. */
export interface Usage {
  readonly cpuUs: number
  /** Writes of the log. With a durable store each is one fsync. */
  readonly logWrites: number
  /** Messages to peers, each in a frame of its own. */
  readonly messages: number
  /** JavaScript objects and buffers, bytes. */
  readonly heapBytes: number
  /** Memory of the whole process, bytes. */
  readonly residentBytes: number
  /** How long the last snapshot from a leader took from its first chunk until it was stored, ms; 0 if none came. */
  readonly receivingMs: number
}

interface SnapshotTaken {
  readonly sizeBytes: number
  readonly seconds: number
}

export type CallName = keyof Calls
export interface Asked {
  readonly number: number
  readonly call: CallName
  readonly request: unknown
}
export interface Answered {
  readonly number: number
  readonly reply: unknown
}
