// The node's decisions outside the core, as a table of pure functions like `core/rules.ts`: how a call ends, when a
// query or an entry may run, what may still be sent. Only tests override a rule, to prove that they detect the
// resulting bug. Add no rule that returns a constant, its argument or the negation: it makes a reader look up a
// decision that doesn't exist. Seed such a bug from outside, as `test/tools/seeded-bugs.md` in a clone describes.
import { decodeConfiguration } from '../../core/configuration-codec.js'
import { stateVersionOf } from '../../core/state-version.js'
import type { Configuration, LogEntry, LogIndex, Term } from '../../core/types.js'
import { DISK_RULES, type DiskRules } from './disk-rules.js'

/** How long a cluster counts as new, in ms: long enough for the other machines to boot after a common outage. */
const NEW_CLUSTER_MS = 300_000

/**
 * Why a call ends early. `innerCall` means that the call was made from inside an `apply` that is now hung, possibly
 * because it is awaiting that call.
 */
export type EndReason = 'timeout' | 'aborted' | 'stopped' | 'innerCall' | 'diverged'

/** The stage that a proposal has reached. */
export type ProposalStage =
  /** The proposal is queued on this node, and no leader has seen it. */
  | 'waiting'
  /** The proposal was sent to the leader, which may have appended it. */
  | 'forwarded'
  /** The proposal was appended to the leader's log, at a known index and term. */
  | 'appended'

/** The applier's current activity. */
export interface ApplierWork {
  /** The state machine returned a promise for an entry, and it hasn't settled. */
  readonly isApplying: boolean
  /** Whether the next entries to apply are being read from the log store. */
  readonly isFetching: boolean
  /**
   * Whether applying is on hold, because the state machine is preparing a snapshot, streams its live state, or must
   * first finish a commit to disk.
   */
  readonly isHeld: boolean
  /** Number of queries whose promises haven't settled. */
  readonly queryCount: number
}

export interface NodeRules extends DiskRules {
  /**
   * Returns the bytes of a command to keep in the log. They are copied, because the codec may return the caller's own
   * buffer (H96).
   */
  keepEncoded(encoded: Uint8Array, copy?: (bytes: Uint8Array) => Uint8Array): Uint8Array
  /** Whether the entry applied at a call's index is the call's own, rather than one that overwrote it (H35). */
  isOwnEntry(callTerm: Term, entryTerm: Term): boolean
  /** Outcome of a proposal that ends before its result is known: `rejected` only if no leader has seen it (H36). */
  outcomeOfEnded(stage: ProposalStage): 'rejected' | 'unknown'
  /**
   * Whether to keep the results of applied entries, because one may belong to a forwarded proposal that the leader
   * hasn't answered yet (H116).
   */
  keepsResults(openForwards: number): boolean
  /** The index that a read waits for: the higher of its `minIndex` and the index that the leader gave (H67). */
  readIndexOf(wanted: LogIndex, given: LogIndex): LogIndex
  /** The last index that may be applied: committed, and durable here. */
  applicable(commitIndex: LogIndex, persistedIndex: LogIndex): LogIndex
  /**
   * Whether an entry may be applied now. Entries are applied one at a time, and never during a query or while applying
   * is on hold (H52, H76, H130).
   */
  mayApply(work: ApplierWork): boolean
  /**
   * Whether a read query may start now. Queries run only between two applies, and must not starve the next apply
   * (H130).
   */
  mayQuery(work: ApplierWork, isCaughtUp: boolean): boolean
  /** Whether to abandon a snapshot because the state machine has produced no chunk for `waitedMs`. */
  isSnapshotHung(waitedMs: number, patienceMs: number): boolean
  /** The last index that may be compacted after a snapshot. The log keeps no more than either limit allows (H86). */
  compactableIndex(allowed: { readonly byEntries: LogIndex; readonly byBytes: LogIndex }): LogIndex
  /**
   * Whether an AppendEntries message with `entryCount` entries is full. An empty message is never full, so that even an
   * oversized entry gets sent (H124).
   */
  endsMessage(entryCount: number, isOverLimits: boolean): boolean
  /** Whether the store id that a peer presents is the one recorded when that member was added (H19, H112). */
  isMembersStore(expected: string, said: string): boolean
  /**
   * Whether a peer's store belongs to no cluster yet, judging by the cluster nonce (random id) in the peer's handshake.
   */
  isEmptyStore(nonce: string): boolean
  /** Whether a failed attempt to contact a `join` address proves that no cluster is there (H49). */
  showsAbsence(finding: 'absent' | 'refused' | 'unknown'): boolean
  /**
   * Whether a cluster was created only recently, and so isn't established yet (H49).
   * @param ageMs - monotonic time since this run of the node created the cluster; null if it didn't
   */
  isNewCluster(ageMs: number | null): boolean
  /** Whether a node gives up its own cluster when it finds another cluster with the same id (H49, H120). */
  abandonsCluster(cluster: { readonly isNew: boolean; readonly isAlone: boolean }): boolean
  /**
   * When two nodes each created a cluster with the same id, whether this node may give up its own. Never true for both
   * nodes. Store ids begin with their creation time, so the node with the newer store gives up, unless the clocks
   * disagree.
   */
  losesTieBreak(storeIds: { readonly own: string; readonly other: string }): boolean
  /**
   * Whether a diskless process that meets a member of another cluster may conclude that its own cluster was replaced.
   * It may if that member's store belonged to the old cluster (a recovery), or was created after the process started (a
   * restore from backup). Any other store may be left over from an earlier cluster, and the process would serve that
   * stale data after a restart (H120).
   */
  isSuccessor(store: { readonly wasMember: boolean; readonly isLater: boolean }): boolean
  /** Whether a session that has been unused for `idleMs`, measured by log entry timestamps, has expired (H72). */
  isSessionExpired(idleMs: number, ttlMs: number): boolean
  /**
   * Returns the state machine version that is active once this configuration entry is applied. Every node switches at
   * the same entry, and an uncommitted entry never causes a switch.
   */
  versionAfter(entry: Pick<LogEntry, 'data'>): number
  /**
   * Returns the state machine version that is active after restoring a snapshot. It comes from the snapshot's
   * configuration, because the entry that set the version is never applied on this node.
   */
  versionOfSnapshot(configuration: Configuration): number
}

export const NODE_RULES: NodeRules = Object.freeze({
  ...DISK_RULES,
  keepEncoded: (encoded: Uint8Array, copy = (bytes: Uint8Array) => new Uint8Array(bytes)) => copy(encoded),
  isOwnEntry: (callTerm: Term, entryTerm: Term) => callTerm === entryTerm,
  outcomeOfEnded: (stage: ProposalStage) => (stage === 'waiting' ? 'rejected' : 'unknown'),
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
  endsMessage: (entryCount: number, isOverLimits: boolean) => entryCount > 0 && isOverLimits,
  isMembersStore: (expected: string, said: string) => expected === said,
  isEmptyStore: (nonce: string) => nonce === '',
  showsAbsence: (finding: string) => finding === 'absent',
  isNewCluster: (ageMs: number | null) => ageMs !== null && ageMs < NEW_CLUSTER_MS,
  abandonsCluster: ({ isNew, isAlone }: { isNew: boolean; isAlone: boolean }) => isNew && isAlone,
  losesTieBreak: ({ own, other }: { own: string; other: string }) => own > other,
  isSuccessor: ({ wasMember, isLater }: { wasMember: boolean; isLater: boolean }) => wasMember || isLater,
  isSessionExpired: (idleMs: number, ttlMs: number) => idleMs > ttlMs,
  versionAfter: ({ data }: Pick<LogEntry, 'data'>) => stateVersionOf(decodeConfiguration(data)),
  versionOfSnapshot: stateVersionOf,
})

/** Returns the node's rules, with any overrides from the internals applied. */
export function nodeRulesOf({ nodeRules }: { readonly nodeRules?: Partial<NodeRules> | undefined }): NodeRules {
  return nodeRules === undefined ? NODE_RULES : { ...NODE_RULES, ...nodeRules }
}
