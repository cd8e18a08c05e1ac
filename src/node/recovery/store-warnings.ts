// The warnings about a node's stores at startup: an unsafe location, and a durable log with snapshots in memory.
import type { RestoredLog } from '../../interfaces/log-store.js'
import { memoryLogs, newMemoryStores } from '../../base/store-traits.js'
import { reportMistake } from '../platform/fallback-logger.js'
import type { RunningOptions } from '../runtime/runtime.js'

/** Call once the log is open. */
export function logStoreWarnings(options: RunningOptions, log: RestoredLog): void {
  for (const warning of options.logStore.storePlace?.warnings ?? []) options.logger.warn({ node: options.id }, warning)
  warnOfVolatileSnapshots(options, log)
}

/** A log counts as durable if it reports disk usage, or if it was used before its snapshot store was. */
function warnOfVolatileSnapshots(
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
