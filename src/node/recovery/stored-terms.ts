// Rebuilds the term history at startup (H131): the snapshot has the terms that it covers, and each later term begins
// with an entry that is still in the log.
import { MAX_TERM_HISTORY, withTermStart } from '../../core/term-history.js'
import type { LogEntry, LogIndex, SnapshotMeta, TermStart } from '../../core/types.js'
import { isRaftError } from '../../errors.js'
import type { LogStore, RestoredLog } from '../../interfaces/log-store.js'

/** Returns the term history of a log that continues `snapshot`. @throws what the store throws, except for damage */
export async function storedTermHistory(
  logStore: LogStore,
  { termRuns }: RestoredLog,
  snapshot: SnapshotMeta | null,
): Promise<readonly TermStart[]> {
  let history = snapshot?.termHistory ?? []
  const later = termRuns.filter(({ term }) => term > (snapshot?.lastIncludedTerm ?? 0))
  for (const { first, term } of later.slice(-MAX_TERM_HISTORY)) {
    const entry = await intactEntry(logStore, first)
    // A term history must have no gaps, so restart it after a term whose first entry is unreadable.
    history = entry === undefined ? [] : withTermStart(history, { first, term, timestamp: entry.timestamp })
  }
  return history
}

/**
 * Returns undefined for a damaged entry. The damage is reported when the entry is applied or sent, unless a leader
 * replaces it first.
 */
async function intactEntry(logStore: LogStore, index: LogIndex): Promise<LogEntry | undefined> {
  try {
    return (await logStore.read(index, index, 1))[0]
  } catch (error) {
    if (isRaftError(error, 'RAFT_CORRUPTION')) return undefined
    throw error
  }
}
