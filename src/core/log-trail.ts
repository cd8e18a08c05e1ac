// What the core knows of the log without holding a payload: where it begins, where each term begins, where it ends, and
// which configurations are in it. That is enough for the log matching of §5.3. Its size grows with terms, not with
// entries.
import { assert } from './assert.js'
import type { Configuration, LogEntry, LogIndex, Term } from './types.js'
import type { DeepReadonly } from './view.js'

/** A run of entries of one term, from `first` to the next run or the end of the log. */
export interface TermRun {
  readonly first: LogIndex
  readonly term: Term
}

/** What a core knows of its log: where it begins and ends, where terms begin, and its configurations. It never holds a payload. */
export interface LogTrail {
  /** Position before the first entry: index 0 and term 0, or the last one that was compacted. */
  baseIndex: LogIndex
  baseTerm: Term
  lastIndex: LogIndex
  readonly runs: TermRun[]
  /** Rising by index; the last one is in force. Empty where none is known. */
  readonly configurations: { readonly index: LogIndex; readonly configuration: Configuration }[]
}

/** A read-only view of the log. */
export type LogView = DeepReadonly<LogTrail>

/** Where each term begins in a log with these entries, in the form that a core needs at startup. */
export function termRunsOf(entries: Iterable<Pick<LogEntry, 'index' | 'term'>>): TermRun[] {
  const runs: TermRun[] = []
  for (const { index, term } of entries) if (runs.at(-1)?.term !== term) runs.push({ first: index, term })
  return runs
}

/** Term of the entry at `index`, of the base too; null when the log does not hold it. */
export function termAt(log: LogView, index: LogIndex): Term | null {
  if (index === log.baseIndex) return log.baseTerm
  if (index < log.baseIndex || index > log.lastIndex) return null
  const run = log.runs[runHolding(log, index)]
  assert(run !== undefined, 'entry % belongs to a run of a term', index)
  return run.term
}

/** Term of the last entry, or of the base where there is none. */
export function lastTerm(log: LogView): Term {
  return log.runs.at(-1)?.term ?? log.baseTerm
}

/** Whether the entry at `index` has `term`: then all before it are the same too (log matching property). */
export function hasEntry(log: LogView, index: LogIndex, term: Term): boolean {
  return termAt(log, index) === term
}

/**
 * Whether this log and that of the leader that sent (`index`, `term`) are the same up to there. What was compacted is
 * committed, so every later leader holds it (leader completeness): below the base there is nothing left to compare.
 */
export function matchesLeader(log: LogView, index: LogIndex, term: Term): boolean {
  return index < log.baseIndex || hasEntry(log, index, term)
}

/** Adds entries `first..last` of one term at the end. */
export function appendRun(log: LogTrail, run: { first: LogIndex; last: LogIndex; term: Term }): void {
  assert(
    run.first === log.lastIndex + 1 && run.last >= run.first,
    'entries %..% follow %',
    run.first,
    run.last,
    log.lastIndex,
  )
  assert(run.term >= lastTerm(log), 'terms never fall along the log: % after %', run.term, lastTerm(log))
  if (log.runs.length === 0 || run.term !== lastTerm(log)) log.runs.push({ first: run.first, term: run.term })
  log.lastIndex = run.last
}

/** Drops entry `index` and everything after it. */
export function truncateFrom(log: LogTrail, index: LogIndex): void {
  assert(index > log.baseIndex && index <= log.lastIndex, 'entry % is in the log that ends at %', index, log.lastIndex)
  while ((log.runs.at(-1)?.first ?? 0) >= index) log.runs.pop()
  while ((log.configurations.at(-1)?.index ?? 0) >= index) log.configurations.pop()
  log.lastIndex = index - 1
}

/** Forgets entries up to `index`, whose term stays known (§7). */
export function compactUpTo(log: LogTrail, index: LogIndex): void {
  const term = termAt(log, index)
  assert(term !== null && index > log.baseIndex, 'entry % is in the log %..%', index, log.baseIndex + 1, log.lastIndex)
  const held = runHolding(log, index)
  log.runs.splice(0, held)
  const [first] = log.runs
  if (index === log.lastIndex) log.runs.length = 0
  else if (first !== undefined) {
    // The run that holds `index` ends there, or continues after it.
    if (log.runs[1]?.first === index + 1) log.runs.shift()
    else log.runs[0] = { first: index + 1, term: first.term }
  }
  // A truncation may go back to the last configuration at or below the base (H43).
  const inForce = log.configurations.findLastIndex((configuration) => configuration.index <= index)
  if (inForce > 0) log.configurations.splice(0, inForce)
  log.baseIndex = index
  log.baseTerm = term
}

/** Drops all entries: the log is empty and continues after the position of a snapshot (§7). */
export function resetTo(log: LogTrail, { index, term }: { readonly index: LogIndex; readonly term: Term }): void {
  assert(index > log.baseIndex, 'the base of the log only rises: % is not after %', index, log.baseIndex)
  log.runs.length = 0
  log.configurations.length = 0
  log.baseIndex = index
  log.baseTerm = term
  log.lastIndex = index
}

/**
 * The largest index at or below `index` whose term is at most `term`; the base when there is none. Both sides of a
 * mismatch use it to skip a whole term at a time. `index` is not below the base.
 */
export function lastIndexOfTermAtMost(log: LogView, index: LogIndex, term: Term): LogIndex {
  assert(index >= log.baseIndex, 'nothing is known about %, which is below the base %', index, log.baseIndex)
  let at = Math.min(index, log.lastIndex)
  for (let run = runHolding(log, at); run >= 0 && at > log.baseIndex; run--) {
    const { first, term: runTerm } = log.runs[run] as TermRun
    if (runTerm <= term) return at
    at = first - 1
  }
  return log.baseIndex
}

/** Whether the log holds an entry of another term at the index of one of `entries`. */
export function hasConflict(log: LogView, entries: readonly LogEntry[]): boolean {
  if ((entries[0]?.index ?? 0) > log.lastIndex) return false
  const conflicts = ({ index, term }: LogEntry) => {
    const held = termAt(log, index)
    return held !== null && held !== term
  }
  return entries.some(conflicts)
}

/** Position in `runs` of the run that holds `index`; -1 for an index at or below the base. */
function runHolding(log: LogView, index: LogIndex): number {
  let low = 0
  let high = log.runs.length - 1
  if (high >= 0 && (log.runs[high] as TermRun).first <= index) return high
  while (low <= high) {
    const middle = (low + high) >> 1
    if ((log.runs[middle] as TermRun).first <= index) low = middle + 1
    else high = middle - 1
  }
  return high
}
