// The term history: where and when each recent term began in the log. It survives compaction and travels with
// snapshots, so that two nodes can still compare logs that neither has any more (H131).
import type { LogIndex, SnapshotMeta, Term, TermStart } from './types.js'

/** Maximum number of terms in a history. Every chunk of a snapshot carries them, at 24 bytes each. */
export const MAX_TERM_HISTORY = 128

/** Returns the history with one more term, without the oldest if it is full. */
export function withTermStart(history: readonly TermStart[], start: TermStart): readonly TermStart[] {
  return [...history, start].slice(-MAX_TERM_HISTORY)
}

/** Returns the history of the entries up to and including `index`. */
export function historyUpTo(history: readonly TermStart[], index: LogIndex): readonly TermStart[] {
  return history.filter(({ first }) => first <= index)
}

/** Returns the term of an entry that the history's log has or had; null if the history begins later. */
export function termInHistory(history: readonly TermStart[], index: LogIndex): Term | null {
  return history.findLast(({ first }) => first <= index)?.term ?? null
}

/** Returns the start of a term; null if it has no entries or the history begins later. */
export function termStartOf(history: readonly TermStart[], term: Term): TermStart | null {
  return history.findLast((start) => start.term === term) ?? null
}

/** Returns whether a snapshot's history, if it has one, ascends and ends in the snapshot's last term. */
export function isHistoryOf({ termHistory = [], lastIncludedIndex, lastIncludedTerm }: SnapshotMeta): boolean {
  let last = { first: 0, term: 0 }
  for (const start of termHistory) {
    if (!(start.first > last.first && start.term > last.term)) return false
    last = start
  }
  return termHistory.length === 0 || (last.first <= lastIncludedIndex && last.term === lastIncludedTerm)
}
