// The status of a node during a replay, limited to what the core knows. The driver's fields are empty or 0.
import type { CoreOptions, CoreView, NodeId } from '../../core/index.js'
import { type RaftStatus, runningStatus } from '../../node/reporting/status.js'

/** An event that `replay` fed to a node's core, with the node's resulting status. */
export interface ReplayedStep {
  /** Line number in the trace (the header is line 1), or 1-based record number in a recording. */
  readonly number: number
  readonly node: NodeId
  /**
   * A `CoreEvent`, or the start of a core: `{ type: 'init', options, restored, now }`. In a recording it can also be
   * `{ type: 'resume', options, steps, now }`, if the first `steps` events of that incarnation are missing.
   */
  readonly event: unknown
  /** The node's status, limited to what the core knows; see `replay`. */
  readonly status: RaftStatus
}

/** Options of `replay`. */
export interface ReplayOptions {
  /** Called after each step, with the node's state at that point. */
  readonly onStep?: ((step: ReplayedStep) => void) | undefined
}

/** The result of `replay`. */
export interface ReplayResult {
  /** Number of events fed to the cores, including their starts. */
  readonly steps: number
  /**
   * The first trace line or record at which the core now behaves differently. The replay stops there. Null if there is
   * none.
   */
  readonly divergedAt: number | null
}

/**
 * Builds a status from the core's state. `ready` means that a leader is known and every entry known to be committed is
 * applied.
 */
export function statusOf(
  { id, electionTimeoutMs, heartbeatIntervalMs }: Pick<CoreOptions, 'id' | 'electionTimeoutMs' | 'heartbeatIntervalMs'>,
  state: CoreView,
): RaftStatus {
  const { now, lastApplied: appliedIndex, leaderId, role, commitIndex, termFirstIndex } = state
  const knowsCommit = role !== 'leader' || commitIndex >= termFirstIndex
  const isReady = leaderId !== null && knowsCommit && appliedIndex === commitIndex
  const { since } = state.applyStall
  const ofDriver = {
    applyStall: since === null ? null : `entry ${appliedIndex + 1} has waited to be applied for ${now - since} ms`,
    clusterId: '',
    bootstrapId: '',
    pendingProposals: 0,
    uncommittedBytes: 0,
    logBytes: null,
    slowestWriteMs: 0,
    commitMs: null,
    committedForMs: () => 0,
    payloadFrom: () => 0,
    snapshotBytes: 0,
    bootstrapExplanation: null,
    hidesLeader: false,
    lastRefusal: null,
    connected: state.quorum.incoming,
    longConnected: [],
    refusalOf: () => null,
    withLaterStore: [],
    roundTripMs: () => null,
    digests: { divergence: null, outvotedAt: 0, phase: 'serving', refusal: null } as const,
  }
  return runningStatus(state, {
    options: { id, ownAddress: null, joinAs: { suffrage: 'voter' } },
    settings: { electionTimeoutMs, heartbeatIntervalMs },
    now,
    wallTimeMs: state.wallTime,
    isReady,
    appliedIndex,
    ...ofDriver,
  })
}
