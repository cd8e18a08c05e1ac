// For drivers that hold their whole log in memory. A node's store reports its terms itself.
import type { TermRun } from './log-trail.js'
import type { LogEntry } from './types.js'

/** Returns the first index of each term in `entries`, in the form that a core needs at startup. */
export function termRunsOf(entries: Iterable<Pick<LogEntry, 'index' | 'term'>>): TermRun[] {
  const runs: TermRun[] = []
  for (const { index, term } of entries) if (runs.at(-1)?.term !== term) runs.push({ first: index, term })
  return runs
}
