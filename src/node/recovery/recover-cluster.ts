// Offline last resort after a quorum is permanently lost. One survivor becomes the only voter of its cluster, and gives
// the cluster a new random identifier (nonce), so that no old member is ever accepted again (H50, H120). The cluster
// continues with this node's data; entries that only the lost nodes had are gone. The recovery takes effect with a
// single durable write.
import { encodeConfiguration } from '../../core/configuration-codec.js'
import { withStateVersion } from '../../core/state-version.js'
import type { Configuration, LogEntry, LogIndex, MemberSpec, Term } from '../../core/types.js'
import { isRaftError, RaftError } from '../../base/errors.js'
import type { RestoredLog, StoreIdentity } from '../../interfaces/log-store.js'
import type { RaftStorage, StoredSnapshot } from '../../interfaces/snapshot-store.js'
import type { AnyStateMachine } from '../../interfaces/state-machine-types.js'
import type { SnapshotMeta } from '../../interfaces/state-machine.js'
import { DiskStates } from '../states-on-disk/disk-states.js'
import { findDisks } from '../states-on-disk/find-disks.js'
import { DISK_RULES } from '../rules/disk-rules.js'
import { makeRecoveredNonce } from '../identity/store-identity.js'
import { resolveMember } from '../options/member-spec.js'
import {
  AGREED_STATE_MARKER,
  CONFLICT_MARKER,
  KNOWN_COMMIT_MARKER,
  REPORTED_STATE_MARKER,
} from '../failures/markers.js'
import { ignore } from '../../base/promises.js'
import { isCoveredBySnapshot } from '../snapshots/log-repair.js'
import { checkKeys, checkMethods, refuse, show } from '../../base/option-checks.js'
import {
  checkBeginning,
  checkConfigurations,
  checkEntriesAfter,
  checkMeta,
  checkPosition,
  checkRestoreEnded,
  checkTerms,
  closeSnapshotsAndThrow,
  closeStores,
  holds,
  isReplacedByLog,
  lastTimestamp,
  positionOf,
  storedConfiguration,
} from './stored-log.js'
import { checkStates, omittedFrom, openStates, refuseDamagedState } from './stored-states.js'
import { readVerified } from '../snapshots/verified-read.js'

/** Options of `recoverCluster`. */
export interface RecoverClusterOptions extends RaftStorage {
  /** The survivor that owns these stores, with the address that it will use. */
  member: MemberSpec
  /** Returns what the result would be, and changes nothing. @defaultValue false */
  dryRun?: boolean | undefined
  /**
   * A new instance of the node's state machine. Required if the state machine keeps its state on disk (has a `disk`
   * property); for `openCluster`, pass `combine(states)`. The states on disk are opened, checked against the log and
   * closed, even with `dryRun`.
   * @defaultValue none
   */
  stateMachine?: AnyStateMachine | undefined
}

/** The initial state of a recovered cluster. */
export interface RecoveredCluster {
  /** The cluster id, which doesn't change. */
  readonly clusterId: string
  /** Every entry up to this index is kept, committed or not. Later ones, which only the lost nodes held, are gone. */
  readonly lastIndex: LogIndex
  /** Term of the last entry. */
  readonly lastTerm: Term
  /** Index of the snapshot; 0 if there is none, or a damaged one that isn't needed because the log is complete. */
  readonly snapshotIndex: LogIndex
  /** The configuration before the recovery, according to these stores. */
  readonly previous: Configuration
}

const KEYS: readonly string[] = ['logStore', 'snapshotStore', 'member', 'dryRun', 'stateMachine']
const EMPTY_CONFIGURATION: Configuration = { members: [], votersOutgoing: [] }

/**
 * Makes a stopped survivor the only voter of its cluster, after a majority is permanently lost. Choose the survivor
 * with the highest `lastTerm`, and among those the highest `lastIndex`: `dryRun` returns both. After the recovery,
 * start the survivor without `bootstrap`. It refuses every other old member, so wipe those members and add them again.
 *
 * The whole snapshot and the entries after it are read first, even with `dryRun`, and stores that no node could start
 * on are rejected. The stores are closed afterwards.
 * @throws RaftError RAFT_INVALID_OPTION, RAFT_IDENTITY (there is no log at that path, the stores are unused, or they
 * belong to another node), RAFT_LOCKED (the node is running), RAFT_CORRUPTION (the node could not start: try another
 * survivor), RAFT_STORAGE
 */
export async function recoverCluster(options: RecoverClusterOptions): Promise<RecoveredCluster> {
  return await recoverInterruptibly(options, ignore)
}

/** Like `recoverCluster`. Calls `throwIfInterrupted` after the checks, which can take long, and before any change. */
export async function recoverInterruptibly(
  options: RecoverClusterOptions,
  throwIfInterrupted: () => void,
): Promise<RecoveredCluster> {
  checkKeys(options, KEYS, 'option of recoverCluster')
  const { logStore, snapshotStore, dryRun = false } = options
  if (typeof logStore?.open !== 'function') {
    refuse('logStore is missing: spread walStorage({ directory }) or levelStorage({ directory })')
  }
  if (typeof snapshotStore?.latest !== 'function') {
    refuse('snapshotStore is missing: spread walStorage({ directory }) or levelStorage({ directory })')
  }
  if (typeof dryRun !== 'boolean') refuse(`dryRun is ${show(dryRun)}: use true or false`)
  const member = resolveMember(options.member, 'recoverCluster')
  if (member.suffrage !== 'voter') refuse(`member '${member.id}' is a learner: the only member must be a voter`)
  if (options.stateMachine !== undefined) {
    checkMethods('stateMachine', options.stateMachine, ['apply', 'snapshot', 'restore'])
  }
  const disks = options.stateMachine && new DiskStates(findDisks(options.stateMachine).states, DISK_RULES)
  const orUnfit = (error: unknown): never => {
    throw isRaftError(error, 'RAFT_CORRUPTION') ? unusableSurvivorError(member.id, error) : error
  }
  const log = await logStore
    .open({ mustExist: true, readOnly: dryRun, mayDiscard: (index) => isCoveredBySnapshot(snapshotStore, index) })
    .catch((error: unknown) => closeSnapshotsAndThrow(options, error))
    .catch(orUnfit)
  try {
    const survivor = await survey({ logStore, snapshotStore, disks }, log, member.id).catch(orUnfit)
    throwIfInterrupted()
    if (!dryRun) await takeOver(options, { ...survivor, member })
    return survivor.found
  } finally {
    await closeStores(options)
  }
}

/**
 * Returns the error for a surviving node whose stores are unusable. It wraps the store's error, whose usual advice
 * (replace the member) doesn't apply once the majority is lost.
 */
function unusableSurvivorError(id: string, cause: RaftError): RaftError {
  return new RaftError(
    'RAFT_CORRUPTION',
    `'${id}' can't continue alone, and nothing was changed: try another survivor, or restore a backup. ` +
      `What was found, with advice for a cluster that still has its majority: ${cause.message}`,
    { cause },
  )
}

/** The survivor's stores, and its states on disk if the state machine was given. */
interface Stores extends RaftStorage {
  readonly disks: DiskStates | undefined
}

/** The state read from the stores of the surviving node that the cluster is recovered from. */
interface Survivor {
  readonly found: RecoveredCluster
  readonly identity: StoreIdentity
  readonly currentTerm: Term
  /** Timestamp of the last entry, in log time (the replicated clock in log entries). */
  readonly lastTimestamp: number
  /** The snapshot's metadata if the snapshot supersedes the log, which doesn't reach its last entry; otherwise null. */
  readonly replacedBy: SnapshotMeta | null
}

/**
 * Reads the surviving node's stores and runs every check that startup would. Damage must be found now, because once
 * this node has taken over, no other survivor can be used instead.
 */
async function survey(storage: Stores, log: RestoredLog, id: string): Promise<Survivor> {
  const identity = identityOf(log, id)
  checkTerms(log)
  checkConfigurations(log)
  const stored = await intactSnapshot(storage, log)
  const snapshot = stored?.meta ?? null
  if (snapshot === null) checkRestoreEnded(log)
  await surveyStates(storage, log, stored)
  const newest = log.configurations.at(-1)
  const configuration = newest === undefined ? (snapshot?.configuration ?? null) : storedConfiguration(newest)
  checkBeginning(log, configuration)
  // As at startup, a log that doesn't reach the snapshot's last entry is discarded, and continues after the snapshot.
  const replacedBy = snapshot !== null && !holds(log, snapshot) ? snapshot : null
  const found = {
    clusterId: identity.clusterId,
    lastIndex: replacedBy?.lastIncludedIndex ?? log.lastIndex,
    lastTerm: replacedBy?.lastIncludedTerm ?? log.termRuns.at(-1)?.term ?? log.previousTerm,
    snapshotIndex: snapshot?.lastIncludedIndex ?? 0,
    previous: replacedBy?.configuration ?? configuration ?? EMPTY_CONFIGURATION,
  }
  if (replacedBy === null) await checkEntriesAfter(snapshot, { logStore: storage.logStore, log })
  const timestamp = replacedBy?.lastIncludedTimestamp ?? (await lastTimestamp(storage, log, snapshot))
  return { found, identity, currentTerm: log.hardState.currentTerm, lastTimestamp: timestamp, replacedBy }
}

async function surveyStates(
  { logStore, disks }: Stores,
  log: RestoredLog,
  snapshot: StoredSnapshot | null,
): Promise<void> {
  const omitted = snapshot === null ? [] : await omittedFrom(snapshot)
  if (disks === undefined) {
    await refuseDamagedState(logStore)
    if (omitted.length === 0) return
    refuse(
      `this node keeps the state '${omitted[0]}' on disk, which must be checked too: give a new instance as the option stateMachine; for a LevelState, helios-raft recover needs none`,
    )
  }
  try {
    await openStates(disks, logStore, log)
    if (disks.failure !== null) throw disks.failure
    let meta = snapshot?.meta ?? null
    try {
      disks.require(omitted, meta?.lastIncludedIndex ?? 0)
    } catch (error) {
      // As at startup, accept a state on disk that is older than the checkpoint (the snapshot that omits it), if the
      // log is complete and can rebuild the state.
      meta = nullWhereReplayed(log)(error)
    }
    checkStates(disks, log, meta)
  } catch (error) {
    // Ignore a failure to close, so that the caller gets the original error.
    await disks.close().catch(() => undefined)
    throw error
  }
  await disks.close()
}

function identityOf({ identity, hardState }: RestoredLog, id: string): StoreIdentity {
  if (identity === null || hardState.currentTerm === 0) {
    throw new RaftError(
      'RAFT_IDENTITY',
      `these stores never took part in a cluster: there is nothing to recover for '${id}'`,
    )
  }
  if (identity.nodeId !== undefined && identity.nodeId !== id) {
    throw new RaftError('RAFT_IDENTITY', `these stores belong to node '${identity.nodeId}', not to '${id}'`)
  }
  return identity
}

/**
 * Returns the latest snapshot after verifying it in full. Null if there is none, or if it is damaged and the log is
 * complete.
 */
async function intactSnapshot({ snapshotStore }: RaftStorage, log: RestoredLog): Promise<StoredSnapshot | null> {
  const snapshot = await snapshotStore.latest().catch(nullWhereReplayed(log))
  checkPosition(log, snapshot)
  if (snapshot === null) return null
  checkMeta(log, snapshot.meta)
  return await readThrough(snapshot).catch(nullWhereReplayed(log))
}

/**
 * Returns an error handler that ignores a damaged snapshot if the log still begins at index 1. As at startup, the whole
 * log can then be replayed instead.
 */
function nullWhereReplayed(log: RestoredLog): (error: unknown) => null {
  return (error) => {
    if (isReplacedByLog(error, log)) return null
    throw error
  }
}

/** Reads to the end, because the digest is checked there. */
async function readThrough(snapshot: StoredSnapshot): Promise<StoredSnapshot> {
  for await (const _ of readVerified(snapshot));
  return snapshot
}

async function takeOver(
  { logStore }: RecoverClusterOptions,
  survivor: Survivor & { readonly member: MemberSpec },
): Promise<void> {
  const { found, identity, replacedBy, member, lastTimestamp: timestamp } = survivor
  const { id, address, metadata } = member
  const index = found.lastIndex + 1
  // Use a new term, because the lost nodes may hold different entries from the current one.
  const term = survivor.currentTerm + 1
  const facts = metadata === undefined ? {} : { metadata }
  const only = { id, address, suffrage: 'voter', ...facts, storeId: identity.storeId, addedAt: index } as const
  const data = encodeConfiguration(withStateVersion({ members: [only], votersOutgoing: [] }, found.previous))
  const entry: LogEntry = { index, term, type: 'configuration', timestamp, data }
  await logStore.write({
    ...(replacedBy === null ? {} : { resetTo: positionOf(replacedBy) }),
    hardState: { currentTerm: term, votedFor: null },
    entries: [entry],
    identity: { ...identity, nonce: makeRecoveredNonce(), bootstrapDigest: '' },
  })
  // The recovered node's log is now authoritative, so the markers that record a history conflict, a known commit index
  // and the majority's state are obsolete. Delete them last, so that they still protect the node if a crash interrupts
  // the recovery.
  for (const name of [CONFLICT_MARKER, KNOWN_COMMIT_MARKER, AGREED_STATE_MARKER, REPORTED_STATE_MARKER]) {
    await logStore.markers?.write(name, null)
  }
}
