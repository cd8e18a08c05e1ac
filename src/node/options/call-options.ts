// Options and results of a node's calls, and the checks that the calls share. Durations are in ms.
import type { LogIndex, NodeId, Term } from '../../core/types.js'
import { checkKeys, refuse, show } from '../../base/option-checks.js'
import type { Span } from './spans.js'

/** Options of every call that waits. */
export interface CallOptions {
  /** Rejects the call with RAFT_ABORTED; the error's `outcome` says whether a command may still be applied. */
  signal?: AbortSignal | undefined
  /**
   * Deadline for the whole call, in ms; `Infinity` for none.
   * @defaultValue 5,000; none for `ready`, `writable`, `waitFor`, `takeSnapshot`, `backup` and membership changes
   */
  timeoutMs?: number | undefined
}

/** Options of `propose` and `proposeMany`. */
export interface ProposeOptions extends CallOptions {
  /**
   * Appends the command only in this term, and otherwise rejects with RAFT_LEADERSHIP_LOST (`rejected`). An `onLeadership` task passes its
   * own term, so that its commands are never appended in a later one.
   * @defaultValue any term
   */
  ifTerm?: Term | undefined
}

/** Options of `propose` and `proposeMany` of a session. */
export interface SessionProposeOptions extends ProposeOptions {
  /**
   * Sequence number of the first command. To retry a call whose outcome is unknown, pass the `sequence` of its error.
   * @defaultValue one more than the highest so far
   */
  sequence?: number | undefined
}

/** Options of `openSession`. */
export interface SessionOptions extends CallOptions {
  /** 1 to 128 bytes of UTF-8. An open session with this id is resumed, from any node. @defaultValue a new, unique id */
  id?: string | undefined
  /**
   * `openedAt` of the session to resume, together with its `id`. Fails with RAFT_SESSION_EXPIRED if that session has ended.
   * Without this option a new session is opened instead, and a command of unknown outcome could run again.
   * @defaultValue none
   */
  openedAt?: LogIndex | undefined
  /**
   * The session expires after this long without a command or an `openSession` call, in ms of log time (the replicated
   * clock in log entries). Set when the session is opened; ignored when it is resumed.
   * @defaultValue 3,600,000, an hour
   */
  ttlMs?: number | undefined
  /**
   * For a client that never retries with `sequence`. The session also acknowledges a call that ends with
   * `outcome: 'unknown'`, so the cluster doesn't have to keep that result and all later ones. Such a call's commands
   * run before those of later calls, or never. A retry still never runs them twice, but may be rejected with
   * RAFT_SESSION_EXPIRED. Applies only to the `Session` object that this call returns.
   * @defaultValue false
   */
  forgetAbandonedCalls?: boolean | undefined
}

/**
 * - `linearizable`: sees every write acknowledged before the call. Costs a round of heartbeats (ReadIndex, thesis §6.4), which
 *   all waiting reads share.
 * - `lease`: the same guarantee, without a heartbeat round while the leader holds a lease. It may be stale if the clocks of two nodes
 *   differ in speed by more than `maxClockDriftRatio`.
 * - `local`: this node's current state, however stale.
 */
export type ReadConsistency = 'linearizable' | 'lease' | 'local'

/** Options of `read`. */
export interface ReadOptions extends CallOptions {
  /** Consistency level of the read. Every level works on any node. @defaultValue 'linearizable' */
  consistency?: ReadConsistency | undefined
  /** Waits until this index is applied here. To read your own writes, pass the `index` of your last `propose`. @defaultValue 0 */
  minIndex?: LogIndex | undefined
  /**
   * Maximum staleness of a `local` read, in ms. Rejects with RAFT_STALE if the state may be older, or its age is
   * unknown.
   * @defaultValue any age
   */
  maxStalenessMs?: number | undefined
}

/** The position of a command in the log, and what the state machine returned for it. */
export interface Proposed<Result> {
  /** The command's log index. Pass it to `read` as `minIndex` to see the command's effect on another node. */
  readonly index: LogIndex
  /** The term of the leader that appended the command. */
  readonly term: Term
  /** What `apply` returned on this node. */
  readonly result: Result
}

/** What `read` resolves with. */
export interface ReadResult<T> {
  /** What the query returned, with its plain data copied. */
  readonly value: T
  /** The last index that was applied when the query ran. */
  readonly index: LogIndex
}

/** Default deadline of `propose`, `read` and most other calls, in ms. */
export const DEFAULT_CALL_TIMEOUT_MS = 5_000

/** A call's options with its defaults filled in. */
export interface ResolvedCallOptions {
  readonly signal: AbortSignal | undefined
  readonly timeoutMs: number
}

/** Options of `stop`. */
export interface StopOptions {
  /**
   * How long the node may take to finish its calls and, if it is the leader, transfer leadership, in ms; 0 to stop
   * immediately, which its peers treat as a crash.
   * @defaultValue 2 × electionTimeoutMs
   */
  transferMs?: number | undefined
}

/** Validates the options of `stop` and fills in the default. @throws RaftError RAFT_INVALID_OPTION */
export function resolveStopOptions(options: StopOptions, electionTimeoutMs: number): { readonly transferMs: number } {
  checkKeys(options, ['transferMs'], 'option of the call')
  const { transferMs = 2 * electionTimeoutMs } = options
  if (Number.isFinite(transferMs) && transferMs >= 0) return { transferMs }
  return refuse(`transferMs is ${show(transferMs)}: use a finite number of milliseconds from 0`)
}

/** Options of the calls that change the members. */
export interface MembershipOptions extends CallOptions {
  /**
   * Called about once per heartbeat interval while a future voter catches up with the leader's log, whether or not it
   * has advanced. While it receives a snapshot, `snapshotOffset` is the number of bytes that it has. Once it has the log,
   * `lastApplied` says how far it has applied it.
   */
  onProgress?:
    | ((progress: {
        readonly id: NodeId
        readonly matchIndex: LogIndex
        readonly lastIndex: LogIndex
        readonly snapshotOffset?: number
        readonly lastApplied?: LogIndex
      }) => void)
    | undefined
  /**
   * Skips two checks, and cancels a change that is waiting for one. The first is that a new voter has applied the log, and
   * that its state agrees. The second is that a majority of the future voters responds and has the committed entries. It
   * fails if a needed voter makes no progress for two election timeouts, or keeps falling behind. A follower whose disk
   * is full doesn't count.
   * @defaultValue false
   */
  force?: boolean | undefined
}

export interface ResolvedMembershipOptions extends ResolvedCallOptions {
  readonly onProgress: NonNullable<MembershipOptions['onProgress']> | undefined
  readonly force: boolean
}

/** Validates the options of a membership change and fills in the defaults. @throws RaftError RAFT_INVALID_OPTION */
export function resolveMembershipOptions(options: MembershipOptions): ResolvedMembershipOptions {
  checkKeys(options, [...CALL_KEYS, 'onProgress', 'force'], 'option of the call')
  const { onProgress, force = false } = options
  if (onProgress !== undefined && typeof onProgress !== 'function') refuse('onProgress is not a function')
  if (typeof force !== 'boolean') refuse(`force is ${show(force)}: use true or false`)
  return { ...resolveCommon(options, Number.POSITIVE_INFINITY), onProgress, force }
}

const CALL_KEYS: readonly string[] = ['signal', 'timeoutMs']
const PROPOSE_KEYS: readonly string[] = [...CALL_KEYS, 'ifTerm']
const SESSION_KEYS: readonly string[] = [...CALL_KEYS, 'id', 'openedAt', 'ttlMs', 'forgetAbandonedCalls']
const SESSION_PROPOSE_KEYS: readonly string[] = [...PROPOSE_KEYS, 'sequence']
const READ_KEYS: readonly string[] = [...CALL_KEYS, 'consistency', 'minIndex', 'maxStalenessMs']

/** Validates a call's `signal` and `timeoutMs`, and fills in the default. @throws RaftError RAFT_INVALID_OPTION */
export function resolveCallOptions(
  options: CallOptions,
  defaultTimeoutMs: number = DEFAULT_CALL_TIMEOUT_MS,
): ResolvedCallOptions {
  checkKeys(options, CALL_KEYS, 'option of the call')
  return resolveCommon(options, defaultTimeoutMs)
}

export interface ResolvedProposeOptions extends ResolvedCallOptions {
  readonly ifTerm?: Term | undefined
  /** The parent span of the proposal. @defaultValue the span that is active at the call */
  readonly span?: Span | undefined
}

/** Defaults for a proposal without options. */
const PROPOSE_DEFAULTS: ResolvedProposeOptions = Object.freeze({
  signal: undefined,
  timeoutMs: DEFAULT_CALL_TIMEOUT_MS,
  ifTerm: undefined,
})

/** Validates the options of `propose` and fills in the defaults. @throws RaftError RAFT_INVALID_OPTION */
export function resolveProposeOptions(options: ProposeOptions | undefined): ResolvedProposeOptions {
  if (options === undefined) return PROPOSE_DEFAULTS
  checkKeys(options, PROPOSE_KEYS, 'option of the call')
  const ifTerm = termOf(options)
  const { signal, timeoutMs } = resolveCommon(options, DEFAULT_CALL_TIMEOUT_MS)
  return { signal, timeoutMs, ifTerm }
}

function termOf({ ifTerm }: ProposeOptions): Term | undefined {
  if (ifTerm === undefined || (Number.isSafeInteger(ifTerm) && ifTerm >= 0)) return ifTerm
  return refuse(`ifTerm is ${show(ifTerm)}: use a term, a whole number from 0`)
}

export interface ResolvedSessionProposeOptions extends ResolvedProposeOptions {
  readonly sequence: number | undefined
}

/** Validates the options of a session's `propose` and fills in the defaults. @throws RaftError RAFT_INVALID_OPTION */
export function resolveSessionProposeOptions(options: SessionProposeOptions): ResolvedSessionProposeOptions {
  checkKeys(options, SESSION_PROPOSE_KEYS, 'option of the call')
  const { sequence } = options
  if (sequence !== undefined && !(Number.isSafeInteger(sequence) && sequence >= 1)) {
    refuse(`sequence is ${show(sequence)}: use a whole number from 1`)
  }
  const ifTerm = termOf(options)
  const { signal, timeoutMs } = resolveCommon(options, DEFAULT_CALL_TIMEOUT_MS)
  return { signal, timeoutMs, ifTerm, sequence }
}

/** Default for `ttlMs`: one hour. */
const DEFAULT_TTL_MS = 3_600_000

export interface ResolvedSessionOptions extends ResolvedCallOptions {
  readonly id: string | undefined
  /** Open index of the session to resume; 0 to resume any session with this id, or open a new one. */
  readonly openedAt: LogIndex
  readonly ttlMs: number
  readonly forgetAbandonedCalls: boolean
}

/** Validates the options of `openSession` and fills in the defaults. @throws RaftError RAFT_INVALID_OPTION */
export function resolveSessionOptions(options: SessionOptions): ResolvedSessionOptions {
  checkKeys(options, SESSION_KEYS, 'option of the call')
  const { id, openedAt, ttlMs = DEFAULT_TTL_MS, forgetAbandonedCalls = false } = options
  if (openedAt !== undefined && !(Number.isSafeInteger(openedAt) && openedAt >= 1 && id !== undefined)) {
    refuse(`openedAt is ${show(openedAt)}: use the openedAt of a session, together with its id`)
  }
  if (!(typeof ttlMs === 'number' && Number.isFinite(ttlMs) && ttlMs > 0)) {
    refuse(`ttlMs is ${show(ttlMs)}: use a number of milliseconds above 0`)
  }
  if (typeof forgetAbandonedCalls !== 'boolean') {
    refuse(`forgetAbandonedCalls is ${show(forgetAbandonedCalls)}: use true or false`)
  }
  const { signal, timeoutMs } = resolveCommon(options, DEFAULT_CALL_TIMEOUT_MS)
  return { signal, timeoutMs, id, openedAt: openedAt ?? 0, ttlMs, forgetAbandonedCalls }
}

export interface ResolvedReadOptions extends ResolvedCallOptions {
  readonly consistency: ReadConsistency
  readonly minIndex: LogIndex
  /** Staleness limit in ms; Infinity for none. */
  readonly maxStalenessMs: number
  /** Marks an internal read. No client is waiting for it, so a graceful stop doesn't either. @defaultValue false */
  readonly isOfNode?: boolean | undefined
}

/** Defaults for a read without options. */
const READ_DEFAULTS: ResolvedReadOptions = Object.freeze({
  signal: undefined,
  timeoutMs: DEFAULT_CALL_TIMEOUT_MS,
  consistency: 'linearizable',
  minIndex: 0,
  maxStalenessMs: Number.POSITIVE_INFINITY,
})

/** Validates the options of `read` and fills in the defaults. @throws RaftError RAFT_INVALID_OPTION */
export function resolveReadOptions(options: ReadOptions | undefined): ResolvedReadOptions {
  if (options === undefined) return READ_DEFAULTS
  checkKeys(options, READ_KEYS, 'option of the call')
  const { consistency = 'linearizable', minIndex = 0, maxStalenessMs = Number.POSITIVE_INFINITY } = options
  if (consistency !== 'linearizable' && consistency !== 'lease' && consistency !== 'local') {
    refuse(`consistency is '${String(consistency)}': use 'linearizable', 'lease' or 'local'`)
  }
  if (!Number.isSafeInteger(minIndex) || minIndex < 0) {
    refuse(`minIndex is ${show(minIndex)}: use an index, a whole number from 0`)
  }
  checkDuration('maxStalenessMs', maxStalenessMs)
  if (options.maxStalenessMs !== undefined && consistency !== 'local') {
    refuse(`maxStalenessMs is only for 'local' reads: a '${consistency}' read is never stale`)
  }
  // Copy field by field: an object spread would take longer than the rest of this function.
  const { signal, timeoutMs } = resolveCommon(options, DEFAULT_CALL_TIMEOUT_MS)
  return { signal, timeoutMs, consistency, minIndex, maxStalenessMs }
}

/** Checks that each value is a non-negative integer. @throws RaftError RAFT_INVALID_OPTION */
export function checkCounts(counts: Readonly<Record<string, number>>): void {
  for (const [name, value] of Object.entries(counts)) {
    if (!Number.isSafeInteger(value) || value < 0) refuse(`${name} is ${show(value)}: use a whole number from 0`)
  }
}

function resolveCommon(options: CallOptions, defaultTimeoutMs: number): ResolvedCallOptions {
  const { signal, timeoutMs = defaultTimeoutMs } = options
  checkDuration('timeoutMs', timeoutMs)
  if (signal !== undefined && typeof (signal as AbortSignal | null)?.addEventListener !== 'function') {
    refuse('signal is not an AbortSignal')
  }
  return { signal, timeoutMs }
}

function checkDuration(name: string, value: number): void {
  if (typeof value === 'number' && value >= 0) return
  refuse(`${name} is ${show(value)}: use a number of milliseconds from 0, or Infinity`)
}
