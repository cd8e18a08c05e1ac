// The shape of a stored log without its payloads: its bounds, the first index of each term, and the indexes of
// configuration entries. Shared by the log stores, which keep the entries themselves. Pure, with no I/O. Validates a
// LogWrite before anything is modified, so that a caller's mistake can't corrupt the log (H84). Source: figure 2.
import type { TermRun } from '../core/log-trail.js'
import type { LogEntry, LogIndex, Term } from '../core/types.js'
import { RaftError } from '../base/errors.js'
import type { LogWrite, RestoredLog } from '../interfaces/log-store.js'
import { isBytes } from '../base/values.js'

/**
 * An immutable summary of a log without its payloads: bounds, terms and configuration indexes. Each write creates a new
 * summary, which shares the unchanged arrays with the old one.
 */
export interface LogShape {
  /** Index and term before the first entry; both 0 for a log that starts at 1. */
  readonly baseIndex: LogIndex
  readonly baseTerm: Term
  /** Index of the last entry; `baseIndex` for an empty log. */
  readonly lastIndex: LogIndex
  /** Term runs, ascending in both index and term. The first starts at `baseIndex + 1`. Empty for an empty log. */
  readonly runs: readonly TermRun[]
  /** Indexes of the configuration entries, in ascending order. */
  readonly configurations: readonly LogIndex[]
}

/** The shape of a new, empty log. */
export const EMPTY_SHAPE: LogShape = Object.freeze({
  baseIndex: 0,
  baseTerm: 0,
  lastIndex: 0,
  runs: Object.freeze([]),
  configurations: Object.freeze([]),
})

/** Returns whether the entry belongs in `RestoredLog.configurations`. */
export function isConfiguration(entry: LogEntry): boolean {
  return entry.type === 'configuration'
}

/**
 * Returns the shape after a write: `resetTo`, then truncation, then `entries`. Throws RAFT_INVARIANT if the batch
 * doesn't fit the log (a gap, a decreasing term, an entry at or below the base) or contains an invalid value.
 */
export function shapeAfter(shape: LogShape, batch: LogWrite): LogShape {
  const start = batch.resetTo === undefined ? shape : resetShape(batch.resetTo)
  const [first] = batch.entries ?? []
  if (batch.entries === undefined || first === undefined) return start
  if (!Number.isSafeInteger(first.index) || first.index <= start.baseIndex || first.index > start.lastIndex + 1) {
    throw invalidWriteError(
      `entries from index ${first.index} don't fit a log of ${start.baseIndex + 1}..${start.lastIndex}`,
    )
  }
  return append(truncate(start, first.index), batch.entries)
}

/** Returns the `LogShape` after compacting the log up to `index`, or the same object if there is nothing to compact. */
export function shapeCompacted(shape: LogShape, index: LogIndex): LogShape {
  if (!Number.isSafeInteger(index) || index < 0) throw invalidWriteError(`${index} is not an index to compact to`)
  const baseIndex = Math.min(index, shape.lastIndex)
  if (baseIndex <= shape.baseIndex) return shape
  const runs = shape.runs.filter((_, i) => (shape.runs[i + 1]?.first ?? shape.lastIndex + 1) > baseIndex + 1)
  return {
    baseIndex,
    baseTerm: termAt(shape, baseIndex),
    lastIndex: shape.lastIndex,
    runs: runs.map((run) => (run.first > baseIndex ? run : { first: baseIndex + 1, term: run.term })),
    configurations: shape.configurations.filter((at) => at > baseIndex),
  }
}

/** Returns the term at `index`, which must be within `baseIndex..lastIndex`. */
export function termAt(shape: LogShape, index: LogIndex): Term {
  if (index === shape.baseIndex) return shape.baseTerm
  return shape.runs.findLast((run) => run.first <= index)?.term ?? shape.baseTerm
}

/** Returns the fields of RestoredLog that are derived from the shape. */
export function restoredShape(
  shape: LogShape,
): Pick<RestoredLog, 'firstIndex' | 'lastIndex' | 'previousTerm' | 'termRuns'> {
  return {
    firstIndex: shape.baseIndex + 1,
    lastIndex: shape.lastIndex,
    previousTerm: shape.baseTerm,
    termRuns: shape.runs.map((run) => ({ ...run })),
  }
}

function resetShape(position: { readonly index: LogIndex; readonly term: Term }): LogShape {
  const { index, term } = position
  // firstIndex is index + 1, which must also be a safe integer.
  if (!Number.isSafeInteger(index + 1) || index < 0 || !Number.isSafeInteger(term) || term < 0) {
    throw invalidWriteError(`{ index: ${index}, term: ${term} } is not a position to reset to`)
  }
  return { baseIndex: index, baseTerm: term, lastIndex: index, runs: [], configurations: [] }
}

function truncate(shape: LogShape, from: LogIndex): LogShape {
  if (from > shape.lastIndex) return shape
  return {
    ...shape,
    lastIndex: from - 1,
    runs: shape.runs.filter((run) => run.first < from),
    configurations: shape.configurations.filter((at) => at < from),
  }
}

function append(shape: LogShape, entries: readonly LogEntry[]): LogShape {
  const added: TermRun[] = []
  const configurations: LogIndex[] = []
  let lastIndex = shape.lastIndex
  let term = shape.runs.at(-1)?.term ?? shape.baseTerm
  let empty = shape.runs.length === 0
  for (const entry of entries) {
    checkEntry(entry, lastIndex + 1, term)
    if (entry.term > term || empty) added.push({ first: entry.index, term: entry.term })
    if (isConfiguration(entry)) configurations.push(entry.index)
    empty = false
    term = entry.term
    lastIndex = entry.index
  }
  return {
    baseIndex: shape.baseIndex,
    baseTerm: shape.baseTerm,
    lastIndex,
    // Keeps the same array when nothing is added, so that an append in the current term costs nothing here.
    runs: added.length === 0 ? shape.runs : [...shape.runs, ...added],
    configurations: configurations.length === 0 ? shape.configurations : [...shape.configurations, ...configurations],
  }
}

function checkEntry(entry: LogEntry, expected: LogIndex, previousTerm: Term): void {
  const { index, term, timestamp } = entry
  if (index !== expected) throw invalidWriteError(`an entry has index ${index} instead of ${expected}`)
  if (!Number.isSafeInteger(index)) throw invalidWriteError(`index ${index} is not below 2^53`)
  if (!Number.isSafeInteger(term) || term < 1 || term < previousTerm) {
    throw invalidWriteError(`entry ${index} has term ${term} after term ${previousTerm}`)
  }
  if (!Number.isFinite(timestamp)) throw invalidWriteError(`entry ${index} has the timestamp ${timestamp}`)
  if (!isBytes(entry.data)) throw invalidWriteError(`the data of entry ${index} is not a Uint8Array`)
}

function invalidWriteError(what: string): RaftError {
  return new RaftError(
    'RAFT_INVARIANT',
    `The log write was refused and nothing was stored: ${what}. This is a bug in the caller: report it.`,
  )
}
