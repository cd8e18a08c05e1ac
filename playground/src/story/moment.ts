// What a run looks like at one moment. Moments are immutable, so that the user can go back to them.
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
  /** Begins with the entry after `baseIndex`. */
  readonly log: readonly EntryView[]
  /** Everything up to here is in a snapshot. */
  readonly baseIndex: number
  /** When it last heard from a leader, was the leader, or started, ms. */
  readonly heardAt: number
  /** Its running election timeout; null for a leader, or if unknown. */
  readonly patience: { readonly from: number; readonly until: number } | null
}

/** The links that are cut, as `from to`. */
export type Cuts = ReadonlySet<string>

export type Tone = 'plain' | 'vote' | 'leader' | 'entry' | 'commit' | 'trouble' | 'scene'

export interface Told {
  readonly text: string
  readonly tone: Tone
  /** Shown only with “Details”. */
  readonly isMinor: boolean
}

/** A violation of a safety rule. */
export interface Broken {
  /** Short name of the check that found it; null if there is only a description. */
  readonly check: string | null
  readonly problem: string
}

export interface Moment {
  /** First line of the trace that belongs to it. */
  readonly line: number
  readonly atMs: number
  /** The node that it happened to. */
  readonly node: NodeId | null
  readonly nodes: ReadonlyMap<NodeId, NodeView>
  readonly cuts: Cuts
  readonly told: readonly Told[]
  readonly broken: Broken | null
  /** The terms of all entries that were ever committed, in log order; 0 if unknown. */
  readonly committed: readonly number[]
  /** Steps of the world that is simulated on the page; 0 for a recorded run. */
  readonly steps: number
}
