// Checks whether a stored log, its snapshot and its configurations can belong together. A node whose stores fail a check doesn't
// start.
import { configurationProblem } from '../../core/configuration.js'
import { isHistoryOf } from '../../core/term-history.js'
import { isRaftError, RaftError } from '../../base/errors.js'
import type { LogStore, RestoredLog } from '../../interfaces/log-store.js'
import type { NodeStorePlace, UnstartedRestores } from '../../interfaces/node-log-options.js'
import type { StoredSnapshot, RaftStorage } from '../../interfaces/snapshot-store.js'
import type { SnapshotMeta } from '../../interfaces/state-machine.js'
import { CORRUPTION_ADVICE } from '../failures/failures.js'
import { readConfiguration } from '../../core/configuration-codec.js'
import type { Configuration, LogEntry } from '../../core/types.js'

/** Limits for each read while the log is verified. */
const READ = { entries: 8_192, bytes: 4 * 1024 * 1024 }

/**
 * Whether `error` reports a damaged snapshot that the log can replace. A log that begins at index 1 was never reset or
 * compacted, so replaying it rebuilds the whole state.
 */
export function isReplacedByLog(error: unknown, { firstIndex }: RestoredLog): error is RaftError {
  return isRaftError(error, 'RAFT_CORRUPTION') && firstIndex === 1
}

/** Checks that no entries are missing between the snapshot and the log. @throws RaftError RAFT_CORRUPTION */
export function checkPosition({ firstIndex }: RestoredLog, snapshot: StoredSnapshot | null): void {
  const held = snapshot?.meta.lastIncludedIndex ?? 0
  if (firstIndex - 1 <= held) return
  const what = snapshot === null ? 'there is no snapshot' : `the latest snapshot ends at ${held}`
  throw new RaftError(
    'RAFT_CORRUPTION',
    `the log begins at index ${firstIndex} and ${what}, so the entries between are missing: ${CORRUPTION_ADVICE}`,
  )
}

/** Checks that the node has seen the snapshot's term, and that its configuration is valid. @throws RaftError RAFT_CORRUPTION */
export function checkMeta({ hardState }: RestoredLog, meta: SnapshotMeta): void {
  const { lastIncludedIndex, lastIncludedTerm, configuration } = meta
  const problem =
    lastIncludedTerm > hardState.currentTerm
      ? `its term is ${lastIncludedTerm}, and currentTerm is only ${hardState.currentTerm}`
      : (configurationProblem(configuration) ?? (isHistoryOf(meta) ? null : 'its term history ends elsewhere'))
  if (problem === null) return
  throw new RaftError(
    'RAFT_CORRUPTION',
    `the snapshot of index ${lastIncludedIndex} is not valid: ${problem}: ${CORRUPTION_ADVICE}`,
  )
}

/** Closes both stores, and waits for both even if one fails. @throws the first error */
export async function closeStores({ logStore, snapshotStore }: RaftStorage): Promise<void> {
  const results = await Promise.allSettled([logStore.close(), snapshotStore.close()])
  for (const result of results) if (result.status === 'rejected') throw result.reason
}

/**
 * Rethrows the error of a log store that failed to open. After corruption, first closes the snapshot store, which an
 * attempt to repair the log may have read.
 */
export async function closeSnapshotsAndThrow({ snapshotStore }: RaftStorage, error: unknown): Promise<never> {
  // Close the snapshot store only after corruption: a locked log may belong to a running node that shares that store.
  if (isRaftError(error, 'RAFT_CORRUPTION')) await snapshotStore.close().catch(() => undefined)
  throw error
}

/**
 * Verifies all entries after the snapshot, since `open` checks only the end of the log. `check` is called after each
 * read.
 * @throws RaftError RAFT_CORRUPTION if one is damaged
 */
export async function checkEntriesAfter(
  snapshot: SnapshotMeta | null,
  { logStore, log, check }: { readonly logStore: LogStore; readonly log: RestoredLog; readonly check?: () => void },
): Promise<void> {
  for (let next = (snapshot?.lastIncludedIndex ?? 0) + 1; next <= log.lastIndex;) {
    const entries = await logStore.read(next, Math.min(next + READ.entries - 1, log.lastIndex), READ.bytes)
    check?.()
    if (entries.length === 0) return
    next += entries.length
  }
}

/** Checks that the terms and indexes from `open` describe a possible log. @throws RaftError RAFT_CORRUPTION */
export function checkTerms(log: RestoredLog): void {
  const problem = logProblem(log)
  if (problem === null) return
  throw new RaftError(
    'RAFT_CORRUPTION',
    `the log store ${problem} (a custom store must write atomically, and pass testLogStore): ${CORRUPTION_ADVICE}`,
  )
}

/** Tolerates term runs and configurations of compacted entries, which are harmless. */
function logProblem(log: RestoredLog): string | null {
  const { firstIndex, lastIndex, termRuns, configurations } = log
  // A database returns null for a log that was never compacted.
  const previousTerm = firstIndex === 1 ? Number(log.previousTerm) : log.previousTerm
  const { currentTerm } = log.hardState
  const range = `reports entries ${firstIndex} to ${lastIndex}`
  if (![firstIndex, lastIndex, previousTerm, currentTerm].every(Number.isSafeInteger)) {
    return `${range}, with an index or term that is not an integer of type number`
  }
  if (firstIndex < 1 || lastIndex < firstIndex - 1) return `${range}, which is impossible`
  if (lastIndex >= firstIndex && !termRuns.some(({ first }) => first <= firstIndex)) {
    return `${range}, but no term for the first of them`
  }
  if (!isSorted([...termRuns.map(({ first }) => first), Math.max(firstIndex, lastIndex)])) {
    return `${range}, but termRuns that are out of order or beyond them`
  }
  if (!isSorted([...configurations.map(({ index }) => index), lastIndex])) {
    return `${range}, but configurations that are out of order or beyond them`
  }
  const lastTerm = termRuns.at(-1)?.term ?? previousTerm
  if (lastTerm < previousTerm || !isSorted(termRuns.map(({ term }) => term))) return `${range}, whose terms decrease`
  return lastTerm > currentTerm ? `holds an entry of term ${lastTerm}, and currentTerm is only ${currentTerm}` : null
}

function isSorted(numbers: readonly number[]): boolean {
  return numbers.every((number, at) => number >= (numbers[at - 1] ?? 0))
}

/** The configuration in an entry of the store. @throws RaftError RAFT_CORRUPTION if it isn't valid */
export function storedConfiguration({ index, data }: Pick<LogEntry, 'index' | 'data'>): Configuration {
  const read = readConfiguration(data)
  if ('configuration' in read) return read.configuration
  throw new RaftError(
    'RAFT_CORRUPTION',
    `the configuration at index ${index} of the log store is not valid (${read.problem}): ${CORRUPTION_ADVICE}`,
  )
}

/** Checks that each configuration entry can be read. @throws RaftError RAFT_CORRUPTION */
export function checkConfigurations({ configurations }: RestoredLog): void {
  for (const entry of configurations) storedConfiguration(entry)
}

/** Checks that a log with entries has a configuration, or its snapshot has one. @throws RaftError RAFT_CORRUPTION */
export function checkBeginning({ firstIndex, lastIndex }: RestoredLog, configuration: Configuration | null): void {
  if (configuration !== null || lastIndex < firstIndex) return
  throw new RaftError(
    'RAFT_CORRUPTION',
    `the log store holds entries ${firstIndex} to ${lastIndex} but no configuration, and every log begins with one: ${CORRUPTION_ADVICE}`,
  )
}

/**
 * Rejects stores left by an interrupted `restoreBackup`, which have a boot count of 0.
 * @throws RaftError RAFT_IDENTITY
 */
export function checkRestoreEnded({ identity }: RestoredLog): void {
  if (identity === null || identity.bootCount > 0) return
  throw new RaftError(
    'RAFT_IDENTITY',
    'restoring a backup into these stores was interrupted, and its state is not there: run helios-raft restore again, then start',
  )
}

/** Returns the open store's record of restores; undefined unless it is one of the library's disk storages. */
export function unstartedRestoresOf({ storePlace }: LogStore): UnstartedRestores | undefined {
  return (storePlace as NodeStorePlace | undefined)?.unstartedRestores
}

/** Whether the log continues the snapshot: it holds the snapshot's last entry, or begins right after it. */
export function holds(
  log: RestoredLog,
  { lastIncludedIndex, lastIncludedTerm }: Pick<SnapshotMeta, 'lastIncludedIndex' | 'lastIncludedTerm'>,
): boolean {
  if (lastIncludedIndex > log.lastIndex) return false
  const run = log.termRuns.findLast(({ first }) => first <= lastIncludedIndex)
  return (run?.term ?? log.previousTerm) === lastIncludedTerm
}

/** The position of the last entry in a snapshot. */
export function positionOf({ lastIncludedIndex: index, lastIncludedTerm: term }: SnapshotMeta): {
  index: number
  term: number
} {
  return { index, term }
}

/**
 * Returns the last entry's timestamp, from which the cluster's replicated clock continues; 0 if there is none. An entry
 * that the snapshot covers isn't read, because damage there must not prevent a start.
 */
export async function lastTimestamp(
  { logStore }: Pick<RaftStorage, 'logStore'>,
  { firstIndex, lastIndex }: RestoredLog,
  snapshot: SnapshotMeta | null,
): Promise<number> {
  const { lastIncludedIndex = 0, lastIncludedTimestamp = 0 } = snapshot ?? {}
  if (lastIndex < firstIndex || lastIndex <= lastIncludedIndex) return lastIncludedTimestamp
  const [entry] = await logStore.read(lastIndex, lastIndex, 1)
  if (entry?.index === lastIndex) return Math.max(lastIncludedTimestamp, entry.timestamp)
  throw new RaftError(
    'RAFT_CORRUPTION',
    `the log store says that its last entry is ${lastIndex}, but does not have it: ${CORRUPTION_ADVICE}`,
  )
}
