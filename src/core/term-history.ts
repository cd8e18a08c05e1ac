// The term history: where and when each recent term began in the log. It survives compaction and travels with
// snapshots, so that two nodes can still compare logs that neither has any more (H131).
import type { LogIndex, SnapshotMeta, Term, TermStart } from './types.js'

/** Maximum number of terms in a history. Every chunk of a snapshot carries them, at 24 bytes each. */
export const MAX_TERM_HISTORY = 128

/** Appends a term to the history, dropping the oldest term if the history is full. */
export function withTermStart(history: readonly TermStart[], start: TermStart): readonly TermStart[] {
  return [...history, start].slice(-MAX_TERM_HISTORY)
}

/** Returns the part of the term history that covers the entries up to and including `index`. */
export function historyUpTo(history: readonly TermStart[], index: LogIndex): readonly TermStart[] {
  return history.filter(({ first }) => first <= index)
}

/**
 * Returns the term of the entry at `index`, even if it is compacted; null if the term history doesn't go back that far.
 */
export function termInHistory(history: readonly TermStart[], index: LogIndex): Term | null {
  return history.findLast(({ first }) => first <= index)?.term ?? null
}

/** Returns where a term begins in the log; null if it has no entries or the history doesn't go back that far. */
export function termStartOf(history: readonly TermStart[], term: Term): TermStart | null {
  return history.findLast((start) => start.term === term) ?? null
}

/** Returns whether a snapshot's term history, if it has one, is ascending and ends with the snapshot's last term. */
export function isHistoryOf({ termHistory = [], lastIncludedIndex, lastIncludedTerm }: SnapshotMeta): boolean {
  let last = { first: 0, term: 0 }
  for (const start of termHistory) {
    if (!(start.first > last.first && start.term > last.term)) return false
    last = start
  }
  return termHistory.length === 0 || (last.first <= lastIncludedIndex && last.term === lastIncludedTerm)
}
