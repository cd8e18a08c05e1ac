// Finds the entries that are in some node's log but aren't committed, and those that never will be (§5.4).
import { keyOf } from './entries.js'
import type { EntryView, Moment } from './moment.js'

/** Returns each uncommitted entry once, however many nodes have it. */
export function uncommittedEntries({ nodes, committed }: Pick<Moment, 'nodes' | 'committed'>): readonly EntryView[] {
  const uncommitted = new Map<string, EntryView>()
  for (const { log } of nodes.values()) {
    for (const entry of log) {
      if (!isCommitted(entry, committed)) uncommitted.set(keyOf(entry), entry)
    }
  }
  // With a rule switched off, a node can commit a second entry at an index.
  for (const { log, state } of nodes.values()) {
    for (const entry of log) {
      if (entry.index <= (state?.commitIndex ?? 0)) uncommitted.delete(keyOf(entry))
    }
  }
  return [...uncommitted.values()].sort((one, other) => one.index - other.index)
}

/** Returns whether an entry is committed. It may be if the term at its index is unknown, and then counts as such. */
export function isCommitted({ index, term }: EntryView, committed: Moment['committed']): boolean {
  return committed[index - 1] === term || committed[index - 1] === 0
}

/** Returns whether an uncommitted entry can never be committed: its index is taken, or a later term precedes it. */
export function isSuperseded({ index, term }: EntryView, committed: Moment['committed']): boolean {
  return index <= committed.length || term < (committed.at(-1) ?? 0)
}
