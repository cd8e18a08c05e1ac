// Warns of a durable log whose snapshots are kept in memory. Once that log is compacted, its node can't restart.
import type { RestoredLog } from '../../interfaces/log-store.js'
import { memoryLogs, newMemoryStores } from '../../store-traits.js'
import { reportMistake } from '../platform/fallback-logger.js'
import type { RunningOptions } from '../runtime/runtime.js'

/** A log counts as durable if it reports disk usage, or if it was used before its snapshot store was. */
export function warnOfVolatileSnapshots(
  { id, logger, logStore, snapshotStore, settings }: RunningOptions,
  { identity }: RestoredLog,
): void {
  const isNewInMemory = newMemoryStores.delete(snapshotStore)
  const isDurable = !memoryLogs.has(logStore) && (logStore.sizeBytes !== undefined || identity !== null)
  if (!isNewInMemory || !isDurable) return
  const { everyEntries, everyBytes, everyMs, trailingEntries } = settings.snapshot
  const takesSnapshots = [everyEntries, everyBytes, everyMs].some(Number.isFinite)
  if (!takesSnapshots || !Number.isFinite(trailingEntries)) return
  reportMistake(
    logger,
    { node: id },
    "The log is durable but its snapshots are in memory, so this node can't restart once the log is compacted: replace MemorySnapshotStore with FileSnapshotStore from helios-raft/files",
  )
}
