// The state of a run at one moment. Moments are immutable, so that the user can rewind to them.
import type { NodeId } from 'helios-raft/core'
import type { StateView } from '../../../dist/testing/trace/format.js'

export interface EntryView {
  readonly index: number
  readonly term: number
  readonly type: string
  readonly text: string
}

export interface NodeView {
  readonly id: NodeId
  readonly isUp: boolean
  /** The state of the core; null while the node is down. */
  readonly state: StateView | null
  /** The log entries after `baseIndex`. */
  readonly log: readonly EntryView[]
  /** Last index that is covered by a snapshot. */
  readonly baseIndex: number
  /** Time at which the node last heard from a leader, was the leader, or started, in ms. */
  readonly heardAt: number
  /** The node's current election timeout interval; null for a leader, or if unknown. */
  readonly patience: { readonly from: number; readonly until: number } | null
}

/** The links that are cut, as `from to`. */
export type Cuts = ReadonlySet<string>

export type Tone = 'plain' | 'vote' | 'leader' | 'entry' | 'commit' | 'trouble' | 'scene'

export interface Narration {
  readonly text: string
  readonly tone: Tone
  /** Whether the line is shown only when “Details” is on. */
  readonly isMinor: boolean
}

/** A violation of a safety rule. */
export interface SafetyViolation {
  /** Short name of the check that found it; null if there is only a description. */
  readonly check: string | null
  readonly problem: string
}

export interface Moment {
  /** Number of the moment's first trace line. */
  readonly line: number
  /** Number of its last trace line. */
  readonly lastLine: number
  readonly atMs: number
  /** The affected node, if any. */
  readonly node: NodeId | null
  readonly nodes: ReadonlyMap<NodeId, NodeView>
  readonly cuts: Cuts
  readonly told: readonly Narration[]
  readonly broken: SafetyViolation | null
  /** The terms of all entries that were ever committed, in log order; 0 if unknown. */
  readonly committed: readonly number[]
  /** Number of simulation steps so far; 0 for a recorded run. */
  readonly steps: number
}
