// Turns a backup into the first member of a new cluster, offline. Nothing takes effect before the last byte is checked. Then three
// durable steps follow: the identity and the term, the snapshot, the new beginning of the log. After a crash before the snapshot is
// committed, the stores count as never started, and a backup can be restored into them again. After a later crash they are
// complete, because a start resets the log to its snapshot. Needs no state machine.
import type { BackupHeader } from '../../codec/backup-format.js'
import { withStateVersion } from '../../core/state-version.js'
import type { MemberSpec } from '../../core/types.js'
import { RaftError } from '../../base/errors.js'
import type { RestoredLog, StoreIdentity } from '../../interfaces/log-store.js'
import type { RaftStorage } from '../../interfaces/snapshot-store.js'
import type { SnapshotMeta } from '../../interfaces/state-machine.js'
import { BackupReader } from './backup-reader.js'
import { unstartedRestoresOf } from './stored-log.js'
import { withoutSessions } from '../replicated/session-snapshot.js'
import { makeRecoveredNonce, makeStoreId, randomId } from '../identity/store-identity.js'
import { systemClock } from '../platform/system-clock.js'
import { resolveMember } from '../options/member-spec.js'
import { checkKeys, refuse } from '../../base/option-checks.js'
import { resolveClusterId } from '../options/options.js'

/** Options of `restoreBackup`. */
export interface RestoreBackupOptions extends RaftStorage {
  /** The only voter of the new cluster: the node that will be started on these stores. */
  member: MemberSpec
  /** The bytes from `RaftNode.backup`, in chunks of any size, for example a file stream. */
  backup: AsyncIterable<Uint8Array>
  /** Id of the new cluster. @defaultValue the one in the backup */
  clusterId?: string | undefined
}

const KEYS: readonly string[] = ['logStore', 'snapshotStore', 'member', 'backup', 'clusterId']

/** The initial state of the new cluster. */
interface Beginning {
  readonly meta: SnapshotMeta
  readonly identity: StoreIdentity
}

/**
 * Restores a backup into empty stores, which then belong to the only voter of a new cluster. Resolves with the position and configuration
 * that the cluster starts with, after closing the stores. Stop the members of the old cluster first: the new one refuses them. Then start a
 * node on the stores, without `bootstrap`, and add the others.
 *
 * If this rejects, nothing was restored, and you can try again with the same stores. The one exception is a disk failure at the very end:
 * the backup may then be restored anyway, and the next attempt reports that.
 * @throws RaftError RAFT_INVALID_OPTION, RAFT_IDENTITY (the stores are not empty), RAFT_CORRUPTION (the backup is damaged or truncated; the
 *   message says where), RAFT_VERSION, RAFT_LOCKED, RAFT_STORAGE; errors thrown by the stream or the stores
 */
export async function restoreBackup(options: RestoreBackupOptions): Promise<SnapshotMeta> {
  return await restoreInto(options, { ...resolveTarget(options), isVerified: false })
}

/**
 * Like `restoreBackup`, for a backup that is known to be intact. If it is interrupted, a node refuses the stores until
 * they are restored again, instead of starting an empty cluster.
 */
export async function restoreVerified(options: RestoreBackupOptions): Promise<SnapshotMeta> {
  return await restoreInto(options, { ...resolveTarget(options), isVerified: true })
}

async function restoreInto(options: RestoreBackupOptions, target: Target): Promise<SnapshotMeta> {
  const { logStore, snapshotStore, backup } = options
  const log = await logStore.open()
  try {
    await requireEmpty(options, log)
    const reader = new BackupReader(backup)
    try {
      const meta = await restore(options, reader, target)
      await logStore.write({ resetTo: { index: meta.lastIncludedIndex, term: meta.lastIncludedTerm } })
      return structuredClone(meta)
    } finally {
      await reader.close()
    }
  } finally {
    await Promise.allSettled([logStore.close(), snapshotStore.close()])
  }
}

interface Target {
  readonly member: MemberSpec
  readonly clusterId: string | null
  readonly isVerified: boolean
}

async function restore(
  { logStore, snapshotStore }: RestoreBackupOptions,
  reader: BackupReader,
  target: Target,
): Promise<SnapshotMeta> {
  const { meta, identity } = beginningOf(await reader.header(), target)
  if (target.isVerified) await logStore.write({ identity })
  const sink = await snapshotStore.create(meta)
  try {
    for await (const chunk of withoutSessions(reader.chunks())) await sink.write(chunk)
    // Writing the identity first is safe: its boot count of 0 marks the stores as never started, so it has no effect
    // until the snapshot is committed. The other order could leave what looks like a directory that lost its log.
    await logStore.write({ identity, hardState: { currentTerm: meta.lastIncludedTerm, votedFor: null } })
    await unstartedRestoresOf(logStore)?.mark(target.member.id)
    await sink.commit()
  } catch (error) {
    await sink.abort()
    throw error
  }
  return meta
}

/**
 * Builds the new cluster's initial state, with the index, term and timestamp of the backup's last entry, and `member`
 * as its only member.
 */
function beginningOf(backup: BackupHeader, { member, clusterId }: Target): Beginning {
  const { lastIncludedIndex, lastIncludedTerm, lastIncludedTimestamp } = backup.meta
  const storeId = makeStoreId(systemClock.wallTime(), randomId())
  const { id, address, metadata } = member
  const facts = metadata === undefined ? {} : { metadata }
  const members = [{ id, address, suffrage: 'voter', ...facts, storeId } as const]
  const configuration = withStateVersion({ members, votersOutgoing: [] }, backup.meta.configuration)
  const position = { lastIncludedIndex, lastIncludedTerm, lastIncludedTimestamp }
  return {
    meta: { ...position, configuration, configurationIndex: lastIncludedIndex },
    identity: {
      clusterId: clusterId ?? backup.clusterId,
      nonce: makeRecoveredNonce(),
      storeId,
      bootCount: 0,
      leasePromiseMs: 0,
      nodeId: id,
      bootstrapDigest: '',
    },
  }
}

function resolveTarget(options: RestoreBackupOptions): Omit<Target, 'isVerified'> {
  checkKeys(options, KEYS, 'option of restoreBackup')
  const { logStore, snapshotStore, member, backup, clusterId } = options
  if (typeof logStore?.open !== 'function') {
    refuse('logStore is missing: spread walStorage({ directory }) or levelStorage({ directory }) into the options')
  }
  if (typeof snapshotStore?.create !== 'function') {
    refuse('snapshotStore is missing: spread walStorage({ directory }) or levelStorage({ directory })')
  }
  if (typeof backup?.[Symbol.asyncIterator] !== 'function') {
    refuse('backup is not an async iterable of bytes: give the result of RaftNode.backup(), or a stream of its file')
  }
  const resolved = resolveMember(member, 'restoreBackup')
  if (resolved.suffrage !== 'voter') refuse(`member '${resolved.id}' is a learner: the only member must be a voter`)
  return { member: resolved, clusterId: resolveClusterId(clusterId) }
}

/** Checks that no node was ever started on this log, and that there is no snapshot. @throws RaftError RAFT_IDENTITY */
export async function requireEmpty({ snapshotStore }: RaftStorage, log: RestoredLog): Promise<void> {
  const { identity, lastIndex, firstIndex, hardState } = log
  const isUnused = identity === null ? hardState.currentTerm === 0 && firstIndex === 1 : identity.bootCount === 0
  if (!isUnused || lastIndex >= firstIndex) {
    const owner = identity === null ? 'a node' : `node '${identity.nodeId ?? '?'}' of cluster '${identity.clusterId}'`
    throw notEmpty(`the log store belongs to ${owner} and ends at index ${lastIndex}`)
  }
  const snapshot = await snapshotStore.latest()
  if (snapshot === null) return
  const { lastIncludedIndex } = snapshot.meta
  if (identity === null) throw notEmpty(`the snapshot store holds a snapshot of index ${lastIncludedIndex}`)
  throw notEmpty(
    `a backup of index ${lastIncludedIndex} was restored here already, for node '${identity.nodeId ?? '?'}': start it, or`,
  )
}

function notEmpty(found: string): RaftError {
  const advice = 'give empty stores, in a directory of their own: a backup is never restored over data'
  return new RaftError('RAFT_IDENTITY', `${found}${found.endsWith(' or') ? '' : ':'} ${advice}`)
}
