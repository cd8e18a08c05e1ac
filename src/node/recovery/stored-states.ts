// Opens the states on disk and checks that they belong to the log next to them, at startup and in `recoverCluster`.
// Also manages the persistent marker that stops a damaged state from being used again.
import { RaftError, textOf } from '../../base/errors.js'
import type { LogStore, RestoredLog, StoreIdentity } from '../../interfaces/log-store.js'
import type { StoredSnapshot } from '../../interfaces/snapshot-store.js'
import type { SnapshotMeta } from '../../interfaces/state-machine.js'
import { takeCheckpointHeader } from '../states-on-disk/checkpoint-header.js'
import { StateCorruption } from '../states-on-disk/disk-errors.js'
import type { DiskStates } from '../states-on-disk/disk-states.js'
import type { FixedOptions } from '../options/options.js'
import { CORRUPTION_ADVICE, damageText } from '../failures/failures.js'
import { DAMAGED_STATE_MARKER } from '../failures/markers.js'
import { ChunkBuffer } from '../../base/chunk-buffer.js'
import { holds, positionOf } from './stored-log.js'

/**
 * Opens the states on disk. The caller must call `disks.close` even if this rejects.
 * @throws RaftError RAFT_CORRUPTION, RAFT_IDENTITY, RAFT_STORAGE
 */
export async function openStates(disks: DiskStates, logStore: LogStore, log: RestoredLog): Promise<void> {
  await refuseDamagedState(logStore)
  await disks.open({ storeId: log.identity?.storeId ?? null, folders: logStore.stateFolders })
}

/** Returns the names of the states on disk that a checkpoint omits; none for a full snapshot. */
export async function omittedFrom(snapshot: StoredSnapshot): Promise<readonly string[]> {
  const pieces = new ChunkBuffer(snapshot.read(), 'the snapshot')
  try {
    return await takeCheckpointHeader(pieces)
  } finally {
    await pieces.close()
  }
}

/** Checks the states on disk against the log that follows `snapshot`. @throws RaftError RAFT_CORRUPTION */
export function checkStates(disks: DiskStates, log: RestoredLog, snapshot: SnapshotMeta | null): void {
  // Ignore a log that doesn't continue the snapshot, because it is about to be discarded.
  const isContinued = snapshot === null || holds(log, snapshot)
  disks.check({
    snapshotIndex: snapshot?.lastIncludedIndex ?? 0,
    lastIndex: log.lastIndex,
    holds: ({ index, term }) => isContinued && holds(log, { lastIncludedIndex: index, lastIncludedTerm: term }),
  })
}

/**
 * Checks the states on disk after `snapshot` was restored, or after the node gave up a damaged snapshot in order to
 * replay the log instead.
 * @throws RaftError
 */
export async function settleStates(
  disks: DiskStates,
  { logStore, log, snapshot }: { logStore: LogStore; log: RestoredLog; snapshot: SnapshotMeta | null },
): Promise<void> {
  if (snapshot === null && disks.isDirty) {
    // Reopen the states, to drop what was partly restored from the damaged snapshot.
    await disks.close()
    await openStates(disks, logStore, log)
  }
  checkStates(disks, log, snapshot)
}

/** Commits the states on disk that were restored from `snapshot`. @throws RaftError if a commit fails */
export async function commitRestored(
  disks: DiskStates,
  { storeId }: StoreIdentity,
  snapshot: SnapshotMeta | null,
): Promise<void> {
  disks.storeId = storeId
  if (snapshot !== null) await disks.commitChanges(positionOf(snapshot))
  if (disks.failure !== null) throw disks.failure
}

/** Closes the states on disk, which must happen before the log releases its lock. Logs failures, and never rejects. */
export async function closeStates(
  disks: DiskStates,
  { id, logger, logStore }: Pick<FixedOptions, 'id' | 'logger' | 'logStore'>,
): Promise<void> {
  await recordDamage(disks, { id, logger, logStore })
  await disks.close().catch((error: unknown) => {
    logger.error({ node: id, part: 'states on disk', reason: textOf(error) }, 'Closing failed')
  })
}

/** Writes the damaged-state marker if a state on disk was found damaged. Logs a failure, and never rejects. */
export async function recordDamage(
  disks: DiskStates,
  { id, logger, logStore }: Pick<FixedOptions, 'id' | 'logger' | 'logStore'>,
): Promise<void> {
  await markDamagedState(disks, logStore).catch((error: unknown) => {
    logger.error({ node: id, reason: textOf(error) }, 'Damaged state not recorded: keep this node off')
  })
}

/**
 * Persistently marks a state on disk as damaged, if damage was found. Startup doesn't read the whole state, so an
 * unmarked node would restart and fail at the same entry again, or become a leader that can't send snapshots.
 */
async function markDamagedState({ failure }: DiskStates, { markers }: LogStore): Promise<void> {
  if (!(failure instanceof StateCorruption)) return
  if (markers === undefined) throw new Error('the log store has no markers')
  await markers.write(DAMAGED_STATE_MARKER, `${damageText(failure)}\n`)
}

/**
 * Refuses to start if a state on disk was found damaged earlier.
 * @throws RaftError RAFT_CORRUPTION, or what the store throws
 */
export async function refuseDamagedState({ markers }: LogStore): Promise<void> {
  const text = (await markers?.read(DAMAGED_STATE_MARKER)) ?? null
  if (markers === undefined || text === null) return
  throw new RaftError(
    'RAFT_CORRUPTION',
    `when this node last ran, ${text.trim()}: ${CORRUPTION_ADVICE}; if the state is intact after all, or is a LevelState that an earlier release found damaged (the next start repairs and verifies that), delete ${markers.describe(DAMAGED_STATE_MARKER)}`,
  )
}
