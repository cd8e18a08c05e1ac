// The line format of a trace (test/tools/trace-format.md in a clone): the header, which identifies the writer, and the
// shape of the other lines. Any change here, or to the content of a step, requires a new version.
import type { LogIndex, NodeId, Role, Term } from '../../core/types.js'
import { LIBRARY_VERSION } from './library-version.js'

export const TRACE_FORMAT = 'helios-raft-trace'
/** Incremented for every change that an older reader would misread. */
export const TRACE_VERSION = 1

/** Longest line that a reader accepts: the largest message in base64, with some margin. */
export const MAX_LINE_BYTES: number = 64 * 1024 * 1024

/** The first line of a trace. */
export interface TraceHeader {
  readonly format: typeof TRACE_FORMAT
  readonly version: number
  /** Version of the library that wrote the trace. Another version may take different steps. */
  readonly library: string
  /**
   * Origin of the trace: a seed of `npm run sim` (`sim`), a user's own run (`simulate`), or the playground page
   * (`playground`).
   */
  readonly source: 'sim' | 'simulate' | 'playground'
  /** The seed, in decimal. */
  readonly seed: string
  /** The seeded bug enabled in the run, or null. */
  readonly bug: string | null
  readonly cluster: unknown
  /** Wall time at simulated time 0, in ms since the Unix epoch. Each node's clock adds its own skew. */
  readonly epochMs: number
}

/** State of a core after a step. */
export interface StateView {
  readonly currentTerm: Term
  readonly votedFor: NodeId | null
  readonly role: Role
  readonly leaderId: NodeId | null
  readonly commitIndex: LogIndex
  readonly lastApplied: LogIndex
  readonly lastIndex: LogIndex
  readonly lastTerm: Term
  /** The term, vote and last index that the core knows to be durable. */
  readonly persisted: { readonly currentTerm: Term; readonly votedFor: NodeId | null; readonly index: LogIndex }
  /** Voters of the effective configuration. `votersOutgoing` is empty except in joint consensus. */
  readonly voters: readonly NodeId[]
  readonly votersOutgoing: readonly NodeId[]
  /** The nodes that voted for this node in `currentTerm`, and those that granted its pre-vote. */
  readonly grants: readonly NodeId[]
  readonly preVotes: readonly NodeId[]
  /** Replication progress of each peer. Only a leader has any. */
  readonly peers: Readonly<Record<NodeId, { readonly nextIndex: LogIndex; readonly matchIndex: LogIndex }>>
}

/** The fields of a trace line other than `number`, `atMs` and `node`. */
export interface StepBody {
  readonly step: string
  readonly [field: string]: unknown
}

/** The fields that summarize an event in the trace: primitive values, always in the same order. */
export type TraceFields = Readonly<Record<string, number | string | boolean | null>>

/** The value of `node` in lines that aren't about a specific node. */
export const WORLD = 'world'

/** Returns the header for a trace written by this library. */
export function traceHeader(run: Pick<TraceHeader, 'source' | 'seed' | 'bug' | 'cluster' | 'epochMs'>): TraceHeader {
  return { format: TRACE_FORMAT, version: TRACE_VERSION, library: LIBRARY_VERSION, ...run }
}
