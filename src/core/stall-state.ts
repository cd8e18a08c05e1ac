// The part of a core's state that tracks stalls of its disk and state machine. storage-stall.ts, apply-stall.ts and
// apply-backlog.ts act on it.
import type { NodeId, Term } from './types.js'

/**
 * This node's history of slow log writes and the resulting leadership transfers. Immutable. Part of `CoreState`, so not
 * a stable API.
 */
export interface StorageStall {
  /** Start time of the stalled write, in ms of the event clock; null if no write is stalled. */
  readonly since: number | null
  /** End time of the last stalled write, in ms; -Infinity if there was none. */
  readonly lateAt: number
  /**
   * Current backoff, in ms. A leader transfers leadership once a log write has been pending this long, and at least
   * this long has passed since its last transfer.
   */
  readonly patienceMs: number
  /** Time of the last leadership transfer caused by a stalled write, in ms; -Infinity if there was none. */
  readonly handedOverAt: number
  readonly handedOverTo: NodeId | null
}

/**
 * This node's history of state machine stalls and the resulting leadership offers. Immutable. Part of `CoreState`, so
 * not a stable API.
 */
export interface ApplyStall {
  /**
   * Start time of the current stall, in ms of the event clock; null if there is none. In a stall, committed entries
   * have waited too long to be applied.
   */
  readonly since: number | null
  /** End time of the last stall, in ms; -Infinity if there was none. */
  readonly lateAt: number
  /** How long applying one entry may take before the state machine counts as stalled, in ms. */
  readonly limitMs: number
  /**
   * Current backoff, in ms. A leader offers leadership to the other voters once its state machine has been stalled this
   * long. If all decline, it waits this long before asking again.
   */
  readonly patienceMs: number
  /**
   * When this node last offered leadership to another voter because its state machine was stalled, in ms; -Infinity if
   * never.
   */
  readonly askedAt: number
  /** Term of the last leadership offer. */
  readonly askedIn: Term
  /** Voters that have been offered leadership in the current round of offers, in order. */
  readonly asked: readonly NodeId[]
  /** Time at which this node last declined a leadership offer, in ms; -Infinity if never. */
  readonly declinedAt: number
  /** The apply backlog; absent unless the node is behind in applying its log, or recently was. */
  readonly backlog?: ApplyBacklog | undefined
}

/**
 * Tracks a node that is behind in applying its log although its state machine makes progress. Immutable. Part of
 * `CoreState`, so not a stable API.
 */
export interface ApplyBacklog {
  /** Whether the apply backlog is long enough that the node declines leadership. */
  readonly isBehind: boolean
  /** When the apply backlog became long enough to offer leadership away, in event clock ms; null if it is shorter. */
  readonly farBehindSince: number | null
  /** When the node was last behind in applying its log, in ms. */
  readonly lateAt: number
  /** Current backoff between rounds of leadership offers, in ms. */
  readonly patienceMs: number
}

/** The `ApplyStall` of a node whose state machine is not stalled and has not been recently. */
export const NO_APPLY_STALL: ApplyStall = Object.freeze({
  since: null,
  lateAt: Number.NEGATIVE_INFINITY,
  limitMs: 0,
  patienceMs: 0,
  askedAt: Number.NEGATIVE_INFINITY,
  askedIn: 0,
  asked: Object.freeze([]),
  declinedAt: Number.NEGATIVE_INFINITY,
})

/** The `StorageStall` of a node whose log writes are not stalled and have not been recently. */
export const NO_STALL: StorageStall = Object.freeze({
  since: null,
  lateAt: Number.NEGATIVE_INFINITY,
  patienceMs: 0,
  handedOverAt: Number.NEGATIVE_INFINITY,
  handedOverTo: null,
})
