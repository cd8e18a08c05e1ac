// Rebuilds the term history (the index and time at which each term began) at startup (H131). The snapshot stores the
// history of the terms that it covers, and the first entry of each later term is still in the log.
import { MAX_TERM_HISTORY, withTermStart } from '../../core/term-history.js'
import type { LogEntry, LogIndex, SnapshotMeta, TermStart } from '../../core/types.js'
import { isRaftError } from '../../base/errors.js'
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
    // A term history must have no gaps, so if a term's first entry is unreadable, drop that term and all earlier ones.
    history = entry === undefined ? [] : withTermStart(history, { first, term, timestamp: entry.timestamp })
  }
  return history
}

/**
 * Returns undefined for a damaged entry. The damage is reported when the entry is applied or sent, unless a leader
 * overwrites the entry first.
 */
async function intactEntry(logStore: LogStore, index: LogIndex): Promise<LogEntry | undefined> {
  try {
    return (await logStore.read(index, index, 1))[0]
  } catch (error) {
    if (isRaftError(error, 'RAFT_CORRUPTION')) return undefined
    throw error
  }
}
