// Checks a node's stores at startup: reports an unsafe location, and refuses a durable log with snapshots in memory.
import { refuse } from '../../base/option-checks.js'
import { memoryLogs, newMemoryStores } from '../../base/store-traits.js'
import type { RestoredLog } from '../../interfaces/log-store.js'
import { type ResolvedSnapshotPolicy, trailingBytesOf } from '../options/snapshot-policy.js'
import { reportProblem } from '../platform/fallback-logger.js'
import type { RunningOptions } from '../runtime/runtime.js'

/** The log stores on which a node of this process has started. */
const acceptedLogs = new WeakSet<object>()

/** Call it once the log is open, and before it is written. @throws RaftError RAFT_INVALID_OPTION */
export async function checkStores(options: RunningOptions, log: RestoredLog): Promise<void> {
  const { id, logger, logStore, snapshotStore, settings } = options
  for (const warning of logStore.storePlace?.warnings ?? []) reportProblem(logger, 'warn', { node: id }, warning)
  if (newMemoryStores.has(snapshotStore) && !keepsWholeLog(settings.snapshot) && (await isDurable(options, log))) {
    refuse(
      "the log is durable but its snapshots are in memory, so this node couldn't restart once the log is compacted: replace MemorySnapshotStore with FileSnapshotStore from helios-raft/files",
    )
  }
  newMemoryStores.delete(snapshotStore)
  acceptedLogs.add(logStore)
}

/** A policy without automatic snapshots doesn't count, because `takeSnapshot` and a backup compact the log too. */
function keepsWholeLog(policy: ResolvedSnapshotPolicy): boolean {
  return !Number.isFinite(policy.trailingEntries) && !Number.isFinite(trailingBytesOf(policy, 0))
}

/** A log is known to be durable if it reports disk usage, or if a new store object finds the data of an earlier node. */
async function isDurable({ logStore, snapshotStore }: RunningOptions, { identity }: RestoredLog): Promise<boolean> {
  if (memoryLogs.has(logStore)) return false
  if (logStore.sizeBytes !== undefined) return true
  // `restoreBackup` writes both stores before their first start.
  return identity !== null && !acceptedLogs.has(logStore) && (await snapshotStore.latest()) === null
}
