// The lines of a trace (docs/reference/trace-format.md): the header, which says who wrote it, and the shape of the others.
// Any change here, or of what a step says, needs a new version.
import type { LogIndex, NodeId, Role, Term } from '../../core/types.js'
import { LIBRARY_VERSION } from './library-version.js'

export const TRACE_FORMAT = 'helios-raft-trace'
/** Incremented for every change that an older reader would misread. */
export const TRACE_VERSION = 1

/** Longest line that a reader accepts: the largest message in base64, with some margin. */
export const MAX_LINE_BYTES: number = 64 * 1024 * 1024

/** The first line. */
export interface TraceHeader {
  readonly format: typeof TRACE_FORMAT
  readonly version: number
  /** Version of the library that wrote it. Another version may take other steps. */
  readonly library: string
  /** `sim`: a seed of `npm run sim`; `simulate`: a run of the user's own; `playground`: made by hand on that page. */
  readonly source: 'sim' | 'simulate' | 'playground'
  /** Decimal. */
  readonly seed: string
  /** The seeded bug that the run had, or null. */
  readonly bug: string | null
  readonly cluster: unknown
  /** Wall clock of the simulation at 0 ms, in ms since 1970. Each node's clock is off by its own error. */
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
  /** What the core knows to be durable. */
  readonly persisted: { readonly currentTerm: Term; readonly votedFor: NodeId | null; readonly index: LogIndex }
  /** Of the configuration in force. `votersOutgoing` is empty except in joint consensus. */
  readonly voters: readonly NodeId[]
  readonly votersOutgoing: readonly NodeId[]
  /** The nodes that voted for it in `currentTerm`, and those that granted its pre-vote. */
  readonly grants: readonly NodeId[]
  readonly preVotes: readonly NodeId[]
  /** On a leader. */
  readonly peers: Readonly<Record<NodeId, { readonly nextIndex: LogIndex; readonly matchIndex: LogIndex }>>
}

/** The fields of a line besides `number`, `atMs` and `node`. */
export interface StepBody {
  readonly step: string
  readonly [field: string]: unknown
}

/** Main fields of a record: plain values, always in the same order. */
export type TraceFields = Readonly<Record<string, number | string | boolean | null>>

/** The `node` of lines that aren't about a node. */
export const WORLD = 'world'

/** The header of a trace that this library writes. */
export function traceHeader(run: Pick<TraceHeader, 'source' | 'seed' | 'bug' | 'cluster' | 'epochMs'>): TraceHeader {
  return { format: TRACE_FORMAT, version: TRACE_VERSION, library: LIBRARY_VERSION, ...run }
}
