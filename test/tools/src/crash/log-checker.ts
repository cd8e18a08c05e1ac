// Compares a restored log with the numbered writes that produced it. A missing entry counts as lost. An entry that was
// never written, or was later overwritten, counts as invented.
import { isDeepStrictEqual } from 'node:util'
import type { LogEntry, LogIndex } from '../../../../dist/core/types.js'
import type { LogStore, RestoredLog } from '../../../../dist/interfaces/log-store.js'
import { lastNumber, NumberedLog } from './numbered-log.js'

/** A description of what is wrong with a log. */
export interface LogCheckResult {
  /** Number of the last write that is at least partly in the log. */
  readonly number: number
  readonly lost: readonly string[]
  readonly invented: readonly string[]
}

/** The last write that must be in the log, and the last that may be. */
export interface Range {
  readonly least: number
  readonly most: number
}

/** Reads and checks the whole log of an open store. Rejects with the store's error if it reports corruption. */
export async function checkRestoredLog(
  store: LogStore,
  restored: RestoredLog,
  { least, most }: Range,
): Promise<LogCheckResult> {
  const number = await lastNumber(store, restored)
  const lost: string[] = []
  const invented: string[] = []
  if (number < least) lost.push(`the log ends with write ${number}, but ${least} was acknowledged`)
  if (number > most) {
    // The rest can't be checked, because that write was never made.
    return { number, lost, invented: [`the log has a write ${number}, but only ${most} were begun`] }
  }
  const expected = NumberedLog.after(number)
  checkMetadata(restored, expected, { lost, invented })
  const stored = await readAll(store, expected.baseIndex + 1, restored.lastIndex)
  for (let index = expected.baseIndex + 1; index <= Math.max(expected.lastIndex, restored.lastIndex); index++) {
    const entry = stored.get(index)
    if (index > expected.lastIndex) invented.push(`an entry of index ${index} after the last one`)
    else if (entry === undefined) lost.push(`entry ${index} is not there`)
    else if (!isSame(entry, expected.entryAt(index))) invented.push(`entry ${index} is not what was written`)
  }
  return { number, lost, invented }
}

interface Problems {
  readonly lost: string[]
  readonly invented: string[]
}

function checkMetadata(restored: RestoredLog, expected: NumberedLog, { lost, invented }: Problems): void {
  const { hardState, identity, firstIndex, termRuns, configurations } = restored
  if (!isDeepStrictEqual(hardState, expected.hardState)) {
    const isOlder = hardState.currentTerm < expected.hardState.currentTerm
    const text = `the hard state is ${JSON.stringify(hardState)}, not ${JSON.stringify(expected.hardState)}`
    ;(isOlder ? lost : invented).push(text)
  }
  if (!isDeepStrictEqual(identity, expected.identity)) {
    const isOlder = (identity?.bootCount ?? 0) < (expected.identity?.bootCount ?? 0)
    ;(isOlder ? lost : invented).push(`the identity is ${JSON.stringify(identity)}`)
  }
  if (!expected.possibleBases.has(firstIndex - 1)) invented.push(`the log begins at ${firstIndex}`)
  const termAt = (index: LogIndex) => termRuns.findLast((run) => run.first <= index)?.term
  const known = new Set(configurations.map(({ index }) => index))
  for (let index = expected.baseIndex + 1; index <= expected.lastIndex; index++) {
    const { term, type } = expected.entryAt(index)
    if (termAt(index) !== term) invented.push(`the term of entry ${index} is said to be ${termAt(index)}, not ${term}`)
    if ((type === 'configuration') !== known.has(index)) {
      const text = `entry ${index} is a ${type}, which the index of configurations doesn't say`
      ;(type === 'configuration' ? lost : invented).push(text)
    }
  }
}

async function readAll(store: LogStore, first: LogIndex, last: LogIndex): Promise<ReadonlyMap<LogIndex, LogEntry>> {
  const found = new Map<LogIndex, LogEntry>()
  for (let from = first; from <= last;) {
    const entries = await store.read(from, last, 1_000_000)
    if (entries.length === 0) break
    for (const entry of entries) found.set(entry.index, entry)
    from += entries.length
  }
  return found
}

function isSame(one: LogEntry, other: LogEntry): boolean {
  const { index, term, type, timestamp } = other
  if (one.index !== index || one.term !== term || one.type !== type || one.timestamp !== timestamp) return false
  return Buffer.compare(one.data, other.data) === 0
}
