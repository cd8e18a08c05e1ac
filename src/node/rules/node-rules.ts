// The node's decisions outside the core, as a table of pure functions like `core/rules.ts`: how a call ends, when a
// query or an entry may run, what may still be sent. Only tests override a rule, to prove that they detect the
// resulting bug.
import { decodeConfiguration } from '../../core/configuration-codec.js'
import { stateVersionOf } from '../../core/state-version.js'
import type { Configuration, LogEntry, LogIndex, Term } from '../../core/types.js'

/** Why a call ends early. `innerCall` means that the `apply` that made the call is hung, and may be waiting for it. */
export type EndReason = 'timeout' | 'aborted' | 'stopped' | 'innerCall'

/** The stage that a proposal has reached. */
export type ProposalStage =
  /** Queued locally; no leader has seen it. */
  | 'waiting'
  /** Sent to the leader, which may have appended it. */
  | 'forwarded'
  /** In a log, at a known index and term. */
  | 'appended'

/** The applier's current activity. */
export interface ApplierWork {
  /** The state machine returned a promise for an entry, and it hasn't settled. */
  readonly isApplying: boolean
  /** Entries are being read from the store. */
  readonly isFetching: boolean
  /** The state machine is preparing a snapshot. */
  readonly isHeld: boolean
  /** Number of queries whose promises haven't settled. */
  readonly queryCount: number
}

export interface NodeRules {
  /**
   * Returns the bytes of a command to keep in the log. They are copied, because the codec may return the caller's own
   * buffer (H96).
   */
  keepEncoded(encoded: Uint8Array, copy?: (bytes: Uint8Array) => Uint8Array): Uint8Array
  /** Whether the entry applied at a call's index is the call's own, rather than one that overwrote it (H35). */
  isOwnEntry(callTerm: Term, entryTerm: Term): boolean
  /** Outcome of a proposal that ends before its result is known: `rejected` only if no leader has seen it (H36). */
  outcomeOfEnded(stage: ProposalStage): 'rejected' | 'unknown'
  /** Whether calls are ended for this reason. Always true, so that no promise stays pending forever (H101). */
  ends(reason: EndReason): boolean
  /** Whether to keep the results of applied entries: one of them may belong to a forward without an answer (H116). */
  keepsResults(openForwards: number): boolean
  /** The index that a read waits for: the higher of its `minIndex` and the index that the leader gave (H67). */
  readIndexOf(wanted: LogIndex, given: LogIndex): LogIndex
  /** The last index that may be applied: committed, and durable here. */
  applicable(commitIndex: LogIndex, persistedIndex: LogIndex): LogIndex
  /** Whether an entry may be applied now: one at a time, never during a query or a checkpoint (H52, H76, H130). */
  mayApply(work: ApplierWork): boolean
  /** Whether a query may run now: between two applies, without holding up the next one forever (H130). */
  mayQuery(work: ApplierWork, isCaughtUp: boolean): boolean
  /** Whether to abandon a snapshot because the state machine has produced no chunk for `waitedMs`. */
  isSnapshotHung(waitedMs: number, patienceMs: number): boolean
  /** The last index that may be compacted after a snapshot. The log keeps no more than either limit allows (H86). */
  compactableIndex(allowed: { readonly byEntries: LogIndex; readonly byBytes: LogIndex }): LogIndex
  /** Whether to send a range of entries. `isCurrent`: it was requested in the current term and replication session (H98, H128). */
  maySendRange(isCurrent: boolean): boolean
  /** Whether a message with `entryCount` entries is full. An empty message always takes an entry (H124). */
  endsMessage(entryCount: number, isOverLimits: boolean): boolean
  /**
   * Whether to probe a peer before sending entries speculatively or resending them. `isCostly` means that they are
   * large (H93).
   */
  asksFirst(isCostly: boolean): boolean
  /** Whether a peer's store is the one that the member with its id was added with (H19, H112). */
  isMembersStore(expected: string, said: string): boolean
  /** Whether the store of a peer in the bootstrap list belongs to no cluster yet, by the nonce in its hello. */
  isEmptyStore(nonce: string): boolean
  /** Whether a starting member probes its own address for a running original before announcing itself (H19). */
  checksForOriginal(): boolean
  /** Whether a second process on the store of a member is refused while the first is connected and answers (H19). */
  keepsToEarlierRun(): boolean
  /** Whether a session that has had no entry for `idleMs` of log time has expired (H72). */
  isSessionExpired(idleMs: number, ttlMs: number): boolean
  /** Whether the result of a session's command is kept until the client acknowledges it (§8). */
  isSessionAnswerKept(): boolean
  /** Whether a snapshot holds the sessions too (H51). */
  keepsSessionsInSnapshots(): boolean
  /**
   * The state machine version after a configuration entry. It changes at that entry on every node, and never because of
   * an uncommitted one.
   */
  versionAfter(entry: Pick<LogEntry, 'data'>): number
  /** Version of the state machine after a snapshot, which replaces the entry that raised it. */
  versionOfSnapshot(configuration: Configuration): number
  /** The sequence of a session's command on a given attempt. It is the same on every attempt (H114). */
  sequenceOfAttempt(sequence: number, attempt: number): number
  /** Whether the stores stay open until the write in progress has finished (H109). */
  awaitsWrites(): boolean
}

export const NODE_RULES: NodeRules = Object.freeze({
  keepEncoded: (encoded: Uint8Array, copy = (bytes: Uint8Array) => new Uint8Array(bytes)) => copy(encoded),
  isOwnEntry: (callTerm: Term, entryTerm: Term) => callTerm === entryTerm,
  outcomeOfEnded: (stage: ProposalStage) => (stage === 'waiting' ? 'rejected' : 'unknown'),
  ends: () => true,
  keepsResults: (openForwards: number) => openForwards > 0,
  readIndexOf: (wanted: LogIndex, given: LogIndex) => Math.max(wanted, given),
  applicable: (commitIndex: LogIndex, persistedIndex: LogIndex) => Math.min(commitIndex, persistedIndex),
  isSnapshotHung: (waitedMs: number, patienceMs: number) => waitedMs >= patienceMs,
  mayApply: ({ isApplying, isFetching, isHeld, queryCount }: ApplierWork) => {
    return !isApplying && !isFetching && !isHeld && queryCount === 0
  },
  mayQuery: ({ isApplying, queryCount }: ApplierWork, isCaughtUp: boolean) => {
    return !isApplying && (queryCount === 0 || isCaughtUp)
  },
  compactableIndex: ({ byEntries, byBytes }: { byEntries: LogIndex; byBytes: LogIndex }) =>
    Math.max(byEntries, byBytes),
  maySendRange: (isCurrent: boolean) => isCurrent,
  endsMessage: (entryCount: number, isOverLimits: boolean) => entryCount > 0 && isOverLimits,
  asksFirst: (isCostly: boolean) => isCostly,
  isMembersStore: (expected: string, said: string) => expected === said,
  isEmptyStore: (nonce: string) => nonce === '',
  checksForOriginal: () => true,
  keepsToEarlierRun: () => true,
  isSessionExpired: (idleMs: number, ttlMs: number) => idleMs > ttlMs,
  isSessionAnswerKept: () => true,
  keepsSessionsInSnapshots: () => true,
  versionAfter: ({ data }: Pick<LogEntry, 'data'>) => stateVersionOf(decodeConfiguration(data)),
  versionOfSnapshot: stateVersionOf,
  sequenceOfAttempt: (sequence: number) => sequence,
  awaitsWrites: () => true,
})

/** Returns the node's rules, with any overrides from the internals applied. */
export function nodeRulesOf({ nodeRules }: { readonly nodeRules?: Partial<NodeRules> | undefined }): NodeRules {
  return nodeRules === undefined ? NODE_RULES : { ...NODE_RULES, ...nodeRules }
}
