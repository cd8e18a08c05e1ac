// The status of a node in a replay, as far as its core alone knows it. The parts of the driver are empty or 0.
import type { CoreOptions, CoreView, NodeId } from '../../core/index.js'
import { type RaftStatus, runningStatus } from '../../node/driver/status.js'

/** One event of one core. */
export interface ReplayedStep {
  /** Line of the trace, where the header is line 1; or number of the record, from 1. */
  readonly number: number
  readonly node: NodeId
  /**
   * A `CoreEvent`, or the beginning of a core: `{ type: 'init', options, restored, now }`. In a recording also
   * `{ type: 'resume', options, steps, now }`, if the first `steps` events of that life are missing.
   */
  readonly event: unknown
  /** As far as a core alone knows it; see `replay`. */
  readonly status: RaftStatus
}

/** Options of `replay`. */
export interface ReplayOptions {
  /** Called after each step, with the state that the node had then. */
  readonly onStep?: ((step: ReplayedStep) => void) | undefined
}

/** What `replay` resolves with. */
export interface ReplayResult {
  /** Number of events that cores got, including their beginnings. */
  readonly steps: number
  /** The first line of the trace, or record, at which the core does something else now. The replay ends there. Null if there is none. */
  readonly divergedAt: number | null
}

/** `ready` means that a leader is known and all that is known to be committed is applied. */
export function statusOf(
  { id, electionTimeoutMs }: Pick<CoreOptions, 'id' | 'electionTimeoutMs'>,
  state: CoreView,
): RaftStatus {
  const { now, lastApplied: appliedIndex, leaderId, role, commitIndex, termFirstIndex } = state
  const knowsCommit = role !== 'leader' || commitIndex >= termFirstIndex
  const isReady = leaderId !== null && knowsCommit && appliedIndex === commitIndex
  const { since } = state.applyStall
  const ofDriver = {
    applyStall: since === null ? null : `entry ${appliedIndex + 1} has waited to be applied for ${now - since} ms`,
    clusterId: '',
    foundingId: '',
    pendingProposals: 0,
    uncommittedBytes: 0,
    logBytes: null,
    slowestWriteMs: 0,
    commitMs: null,
    committedForMs: () => 0,
    payloadFrom: () => 0,
    snapshotBytes: 0,
    founding: null,
    hidesLeader: false,
    lastRefusal: null,
    connected: state.quorum.incoming,
    longConnected: [],
    refusalOf: () => null,
    withLaterStore: [],
    roundTripMs: () => null,
    agreement: { divergence: null, outvotedAt: 0 },
  }
  return runningStatus(state, {
    options: { id, ownAddress: null, joinAs: { suffrage: 'voter' } },
    settings: { electionTimeoutMs },
    now,
    wallTimeMs: state.wallTime,
    isReady,
    appliedIndex,
    ...ofDriver,
  })
}
