// Reads and cross-checks what open() needs: the metadata records and the two ends of the log, never the whole log. A
// missing, corrupt or inconsistent record is RAFT_CORRUPTION, unless it is an entry that a snapshot covers. Nothing is
// guessed or deleted. Sources: H84, H88, H89.
import type { TermRun } from '../../core/log-trail.js'
import type { HardState, LogEntry, LogIndex } from '../../core/types.js'
import { isRaftError, RaftError } from '../../base/errors.js'
import type { LogOpenOptions, RestoredLog, StoreIdentity } from '../../interfaces/log-store.js'
import { EMPTY_SHAPE, isConfiguration, type LogShape, restoredShape, shapeCompacted, termAt } from '../log-shape.js'
import { shapeProblem } from '../files/shape-problem.js'
import { BYTES } from './database.js'
import { damaged } from '../files/failures.js'
import { databaseFailure } from './failures.js'
import { endOf, indexOf, keyOf, META, TABLE } from './keys.js'
import type { DatabaseReader } from './database-reader.js'
import {
  checkMark,
  decodeBounds,
  decodeCommitted,
  decodeHardState,
  decodeIdentity,
  decodeCount,
  encodeBounds,
  encodeHardState,
  encodeIdentity,
  encodeCount,
  MAX_BATCH_ENTRIES,
  putMeta,
  SCHEMA_VERSION,
  SCHEMA_WITHOUT_BATCHES,
} from './records.js'

/** The recovered log and its shape. */
interface Restored {
  readonly log: RestoredLog
  /** The log's bounds as stored on disk. `log` starts later if damaged entries were discarded. */
  readonly shape: LogShape
}

/** Decides and records which damaged log entries may be discarded. */
interface Discards extends Pick<LogOpenOptions, 'mayDiscard'> {
  /** The highest index that `mayDiscard` has allowed to be discarded so far; 0 if none. */
  readonly index: LogIndex
}

/** Wraps `mayDiscard` to record the highest index for which it has returned true. */
export function trackDiscards({ mayDiscard }: LogOpenOptions): Discards {
  const discards = {
    index: 0,
    mayDiscard: async (index: LogIndex, damage: Error): Promise<boolean> => {
      if ((await mayDiscard?.(index, damage)) !== true) return false
      discards.index = Math.max(discards.index, index)
      return true
    },
  }
  return discards
}

/**
 * Restores the log from an open database, or creates a new log in an empty one, and sets the reader's `recordEntries`.
 * @param allowsBatchRecords - applies only to a new log
 */
export async function restore(
  reader: DatabaseReader,
  discards: Discards,
  allowsBatchRecords: boolean,
): Promise<Restored> {
  const schema = await reader.find(TABLE.meta, META.schema)
  const newVersion = allowsBatchRecords ? SCHEMA_VERSION : SCHEMA_WITHOUT_BATCHES
  const version = schema === undefined ? newVersion : reader.decode(TABLE.meta, META.schema, schema, decodeCount)
  reader.recordEntries = version > SCHEMA_WITHOUT_BATCHES ? MAX_BATCH_ENTRIES : 1
  if (schema === undefined) return create(reader, version)
  if (version > SCHEMA_VERSION) {
    const versions = `schema version ${version}; this release reads up to ${SCHEMA_VERSION}`
    throw new RaftError(
      'RAFT_VERSION',
      `The log in ${reader.place} has ${versions}. Start a release at least as new as the one that wrote it.`,
    )
  }
  const shape = await readShape(reader)
  const hardState: HardState = await reader.must(TABLE.meta, META.hardState, decodeHardState)
  const identity: StoreIdentity | null = await reader.must(TABLE.meta, META.identity, decodeIdentity)
  await checkEnds(reader, shape, discards)
  const configurations: LogEntry[] = []
  for (const index of shape.configurations) {
    const entry = await entryUnlessDiscarded(reader, { index, shape }, discards)
    if (entry === null) continue
    if (!isConfiguration(entry)) throw reader.wrong(TABLE.entry, index, `it is a ${entry.type}, not a configuration`)
    configurations.push(entry)
  }
  const commitRecord = await reader.find(TABLE.meta, META.committed)
  const committed = commitRecord === undefined ? null : decodeCommitted(keyOf(TABLE.meta, META.committed), commitRecord)
  const kept = configurations.filter(({ index }) => index > discards.index)
  const log = { ...restoredShape(shapeCompacted(shape, discards.index)), hardState, identity, configurations: kept }
  return { shape, log: committed === null ? log : { ...log, committed } }
}

/**
 * Creates a new log. Writes all small records in one batch, so that any record missing later must have been lost (H88).
 */
async function create(reader: DatabaseReader, version: number): Promise<Restored> {
  const [other] = await reader.range({ ...BYTES, limit: 1 })
  if (other !== undefined) {
    const reason = 'other records are there, so it was lost, or the database belongs to another application'
    throw reader.wrong(TABLE.meta, META.schema, reason)
  }
  const hardState: HardState = { currentTerm: 0, votedFor: null }
  const batch = reader.database.batch()
  putMeta(batch, META.schema, encodeCount, version)
  putMeta(batch, META.hardState, encodeHardState, hardState)
  putMeta(batch, META.identity, encodeIdentity, null)
  putMeta(batch, META.bounds, encodeBounds, EMPTY_SHAPE)
  await batch.write({ sync: true }).catch((error: unknown) => {
    throw databaseFailure(reader.place, 'Creating the log', error)
  })
  const log = { ...restoredShape(EMPTY_SHAPE), hardState, identity: null, configurations: [] }
  return { shape: EMPTY_SHAPE, log }
}

async function readShape(reader: DatabaseReader): Promise<LogShape> {
  const bounds = await reader.must(TABLE.meta, META.bounds, decodeBounds)
  const runs = await reader.table(TABLE.termRun, (first, key, record, damage): TermRun => {
    return { first, term: decodeCount(key, record, damage) }
  })
  const configurations = await reader.table(TABLE.configuration, (index, key, record, damage): LogIndex => {
    checkMark(key, record, damage)
    return index
  })
  const shape: LogShape = { ...bounds, runs, configurations }
  const problem = shapeProblem(shape)
  if (problem !== null) throw damaged(reader.place, 'The index of the log', problem)
  return shape
}

async function checkEnds(reader: DatabaseReader, shape: LogShape, discards: Discards): Promise<void> {
  const { baseIndex, lastIndex } = shape
  const [stale] = await reader.range({
    ...BYTES,
    gt: keyOf(TABLE.entry, lastIndex),
    lt: endOf(TABLE.entry),
    limit: 1,
  })
  if (stale !== undefined) {
    const reason = `the log ends there, but an entry of index ${indexOf(stale[0])} follows`
    throw reader.wrong(TABLE.entry, lastIndex, reason)
  }
  for (const index of new Set([baseIndex + 1, lastIndex])) {
    if (index > lastIndex || index <= baseIndex) continue
    const entry = await entryUnlessDiscarded(reader, { index, shape }, discards)
    const term = termAt(shape, index)
    if (entry !== null && entry.term !== term) {
      throw reader.wrong(TABLE.entry, index, `its term is ${entry.term}, but its term run has term ${term}`)
    }
  }
}

/** Reads an entry. Returns null if its record is damaged and a snapshot covers all of that record. */
async function entryUnlessDiscarded(
  reader: DatabaseReader,
  { index, shape }: { readonly index: LogIndex; readonly shape: LogShape },
  discards: Discards,
): Promise<LogEntry | null> {
  if (index <= discards.index) return null
  // A record that can't be found may have reached this far.
  let lastIndex = Math.min(index + reader.recordEntries - 1, shape.lastIndex)
  try {
    const found = await reader.recordOf(index)
    lastIndex = found.lastIndex
    const entry = reader.entriesUpTo(index, found).at(-1) as LogEntry
    if (entry.term === termAt(shape, index) || reader.recordEntries > 1) return entry
    // The term is wrong, so read the entry again with an iterator. Under a release without batch records,
    // google/leveldb#320 may have made lookups return a truncated entry instead of its replacement. Iterators aren't affected.
    return (await reader.iteratedEntry(index)) ?? entry
  } catch (error) {
    if (isRaftError(error, 'RAFT_CORRUPTION') && (await discards.mayDiscard?.(lastIndex, error)) === true) return null
    throw error
  }
}
