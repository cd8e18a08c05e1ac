// Verifies LevelDB's files before LevelDB opens them. On its own, LevelDB creates an empty database if CURRENT is
// missing, drops corrupt journal records, ignores a missing journal, and verifies no table checksums, so acknowledged
// writes would be lost silently. A torn last write isn't corruption, because it was never acknowledged; LevelDB
// truncates it (H81, H85, H88).
import { open, readdir, readFile, stat, unlink } from 'node:fs/promises'
import { join } from 'node:path'
import { RaftError } from '../../base/errors.js'
import type { LogOpenOptions } from '../../interfaces/log-store.js'
import { isFormatError } from './binary-reader.js'
import { emptyBlock, lastIndexIn, replaceLinkWithCopy } from './block-repair.js'
import { countIn } from './counted-batch.js'
import { fileFailure, syncDirectory } from '../files/directory.js'
import { CORRUPTION_ADVICE } from '../files/failures.js'
import { readInto } from '../files/open-file.js'
import { journalName, journalsAmong, tableNames } from './file-names.js'
import { TABLE } from './keys.js'
import { BLOCK_BYTES, JournalScanner, scanJournal } from './journal.js'
import { lastSequenceIn, replayable, type VerifiedJournal, type VerifiedJournals } from './journal-content.js'
import { type Manifest, ManifestReader } from './manifest.js'
import { HIGH_WATER_MARK_FILE, type HighWaterMark, readHighWaterMark } from './high-water-mark.js'
import { type DamagedBlock, readingProblem, Scratch, sizeProblem, tableProblem } from './table.js'

export const ROOT = 'CURRENT'
/**
 * The manifest of a new database. LevelDB replaces and deletes this file when it first opens the database, before any
 * data can be written.
 */
export const FIRST_MANIFEST = 'MANIFEST-000001'
/**
 * Matches files that exist only once the database has been used: LevelDB's tables and journals, and the high-water mark
 * file.
 */
const CONTENT: RegExp = new RegExp(`\\.(ldb|sst|log)$|^${HIGH_WATER_MARK_FILE}$`)
/** Number of tables that are checked concurrently. */
const TABLE_CHECK_CONCURRENCY = 2
/**
 * Total size of the tables that are fully verified at each start. This takes a new process 0.1 s, most of it to compile
 * this code.
 */
const VERIFIED_BYTES = 8 * 1024 * 1024
/**
 * Total size of the tables that are read without verification at each start. Covers most logs completely, because a
 * snapshot is taken after 64 MiB.
 */
const READ_BYTES = 128 * 1024 * 1024
/** The manifest is read in pieces of this size, because it grows for as long as the database is open. */
const MANIFEST_PIECE_BYTES = 8 * BLOCK_BYTES

/** Options for repairing a damaged table block that holds only old log entries. */
export interface BlockRepair extends Pick<LogOpenOptions, 'mayDiscard'> {
  /** The folder whose tables are repaired: the database's own, or a temporary copy. */
  readonly folder: string
}

/**
 * The error for a missing or damaged LevelDB file. Its message speaks of the Raft log, so a caller with another kind of
 * database builds its own message from the fields.
 */
export class DamagedFile extends RaftError {
  readonly path: string
  readonly reason: string

  constructor(path: string, reason: string) {
    super('RAFT_CORRUPTION', `The log is damaged in '${path}': ${reason}. ${CORRUPTION_ADVICE}.`)
    this.path = path
    this.reason = reason
  }
}

/**
 * Returns whether the folder already has a database. Removes the remains of an interrupted creation, because a power
 * cut may have emptied the first manifest, which LevelDB treats as corruption.
 * @throws RaftError RAFT_CORRUPTION for a database without its CURRENT file
 */
export async function hasDatabase(folder: string): Promise<boolean> {
  const names = await readdir(folder)
  const content = names.filter((name) => CONTENT.test(name))
  const hasRoot = names.includes(ROOT)
  if (await isUnfinished(folder, names, content)) {
    for (const name of content) await unlink(join(folder, name))
    // Make the journals' deletion durable first. Otherwise another power cut could leave a journal without the files
    // that prove that the database was never used.
    if (content.length > 0) await syncDirectory(folder)
    if (hasRoot) await unlink(join(folder, ROOT))
    return false
  }
  if (hasRoot || content.length === 0) return hasRoot
  throw damaged(folder, `its file ${ROOT} is missing although '${content[0]}' is there`)
}

/**
 * Returns whether the database's first open never completed: it is still at its first manifest, and has no content but
 * empty journals. An empty journal alone proves nothing, because it may have lost its writes.
 */
async function isUnfinished(folder: string, names: readonly string[], content: readonly string[]): Promise<boolean> {
  if (journalsAmong(content).length < content.length) return false
  for (const name of content) if ((await stat(join(folder, name))).size > 0) return false
  if (!names.includes(ROOT)) return names.includes(FIRST_MANIFEST)
  return (await readFile(join(folder, ROOT), 'latin1')) === `${FIRST_MANIFEST}\n`
}

/**
 * Verifies a database before LevelDB opens it. The manifest and the journals are verified in full, and so are tables up
 * to a total of `verifiedBytes`. Beyond that size, some tables are still read from start to end, and in the others only
 * the data that startup relies on is verified. In a long log, each start picks the tables at random, so a few restarts
 * find any damage that would make LevelDB crash the process.
 * @param options - `verifiesIndexes` also verifies the index and the filter of every table, which lookups by key rely
 * on
 * @returns the journals that LevelDB must replay, for `openWithJournals`
 * @throws RaftError RAFT_CORRUPTION naming file and position, RAFT_STORAGE naming a file that can't be read
 */
export async function verifyDatabase(
  folder: string,
  verifiedBytes: number = VERIFIED_BYTES,
  repair: BlockRepair = { folder },
  { verifiesIndexes = false }: { readonly verifiesIndexes?: boolean } = {},
): Promise<VerifiedJournals> {
  const names = new Set(await readdir(folder))
  const manifest = await checkedManifest(folder, names)
  const highWaterMark = await readHighWaterMark(folder)
  // Ignore the high-water mark if LevelDB has since flushed the journal that it refers to, which may also have happened
  // under another release of this library.
  const isNeeded = highWaterMark !== null && highWaterMark.journal >= manifest.logNumber
  const found = await checkJournals(folder, journalsOf(names, manifest), isNeeded ? highWaterMark : null)
  await checkTables(folder, names, { ...manifest, verifiedBytes, verifiesIndexes }, repair)
  const journals = found.journals.filter(({ records }) => records.length > 0)
  return { journals, lastSequence: Math.max(manifest.lastSequence, found.lastSequence) }
}

/** Reads and verifies the current manifest. @throws RaftError RAFT_CORRUPTION, RAFT_STORAGE */
export async function checkedManifest(
  folder: string,
  names: ReadonlySet<string>,
): Promise<Manifest & { name: string }> {
  const root = join(folder, ROOT)
  const name = await withPathInError(root, readFile(root, 'latin1'))
  if (!/^MANIFEST-\d+\n$/.test(name) || !names.has(name.trimEnd())) {
    throw damaged(root, `it names ${JSON.stringify(name)}, which is not an existing manifest`)
  }
  const path = join(folder, name.trimEnd())
  const manifest = await withPathInError(path, readManifest(path))
  // LevelDB creates a journal before the manifest refers to it. So a missing journal means data loss: either the
  // journal was lost, or the later manifest edit that made it obsolete was lost.
  const journal = journalName(manifest.logNumber)
  if (manifest.logNumber > 0 && !names.has(journal)) throw damaged(join(folder, journal), 'it is missing')
  return { ...manifest, name: name.trimEnd() }
}

async function readManifest(path: string): Promise<Manifest> {
  const scanner = new JournalScanner()
  const reader = new ManifestReader()
  const file = await open(path, 'r')
  try {
    for (let position = 0; ; position += MANIFEST_PIECE_BYTES) {
      const piece = new Uint8Array(MANIFEST_PIECE_BYTES)
      const length = await readInto(file, piece, position)
      const { records, damagedAt, behind } = scanner.scan(piece.subarray(0, length))
      if (behind.length > 0) throw damaged(path, unreadable(damagedAt))
      reader.apply(records)
      if (length < piece.length) return reader.finish()
    }
  } catch (error) {
    throw isFormatError(error) ? damaged(path, error.message) : error
  } finally {
    await file.close()
  }
}

/** Returns the journals that LevelDB will replay, in order. Older ones have been flushed to tables. */
function journalsOf(names: ReadonlySet<string>, { logNumber }: Manifest): readonly number[] {
  return journalsAmong(names).filter((number) => number >= logNumber)
}

/**
 * Checks that the sequence numbers of the durable writes in the journals have no gap. One durable write after a damaged
 * record is tolerated, because a power cut can tear an unsynced deletion yet keep the write that was in progress after
 * it. A second such write, or one at or below the high-water mark, proves that the damaged record had been synced,
 * which is corruption.
 */
async function checkJournals(
  folder: string,
  journals: readonly number[],
  highWaterMark: HighWaterMark | null,
): Promise<VerifiedJournals> {
  const verified: VerifiedJournal[] = []
  let lastSequence = 0
  const known = highWaterMark?.write ?? 0
  let count: number | null = null
  let damage: RaftError | null = null
  let hasWriteAfterDamage = false
  for (const number of journals) {
    const path = join(folder, journalName(number))
    const scan = scanJournal(await withPathInError(path, readFile(path)))
    const { records, damagedAt, behind } = scan
    verified.push({ number, records: replayable(scan) })
    for (const [at, record] of [...records, ...behind].entries()) {
      lastSequence = Math.max(lastSequence, lastSequenceIn(record))
      const next = countIn(record)
      if (next === null) continue
      const isAfterDamage = at >= records.length
      if (isAfterDamage) damage ??= damaged(path, unreadable(damagedAt))
      // The first sequence number found may be above 1, because earlier writes were flushed to tables. After a damaged
      // record it must be 1, or the damage may hide a lost write.
      const isNext = count === null ? damage === null || next === 1 : next === count + 1
      // A durable write also syncs everything before it in the journal, so a completed write after a damaged record
      // proves corruption.
      if (!isNext || hasWriteAfterDamage || (isAfterDamage && next <= known)) {
        throw damage ?? damaged(path, `write ${next} follows write ${count}`)
      }
      hasWriteAfterDamage = isAfterDamage
      count = next
    }
    if (damagedAt !== null) damage ??= damaged(path, unreadable(damagedAt))
  }
  if (highWaterMark === null || (count ?? 0) >= known) return { journals: verified, lastSequence }
  const reason = `its end is lost: the log had reached write ${known}, but the last one found is write ${count ?? 0}`
  throw damaged(join(folder, journalName(highWaterMark.journal)), reason)
}

async function checkTables(
  folder: string,
  names: ReadonlySet<string>,
  {
    tables,
    verifiedBytes,
    verifiesIndexes,
  }: Manifest & { readonly verifiedBytes: number; readonly verifiesIndexes: boolean },
  { folder: repairedFolder, mayDiscard }: BlockRepair,
): Promise<void> {
  const left = shuffled([...tables])
  const verified = new Budget(verifiedBytes)
  const read = new Budget(READ_BYTES)
  const checkSome = async (): Promise<void> => {
    const scratch = new Scratch()
    for (let table = left.pop(); table !== undefined; table = left.pop()) {
      const [number, file] = table
      const { sizeBytes, smallestKey } = file
      const possible = tableNames(number)
      const name = possible.find((known) => names.has(known))
      if (name === undefined) throw damaged(join(folder, possible[0]), 'it is missing')
      const path = join(folder, name)
      const isWhole = verified.take(sizeBytes)
      const isRead = isWhole || read.take(sizeBytes)
      // Parse a table only if it is being fully verified or may hold metadata records. Most tables of a large log
      // contain only log entries, which startup doesn't rely on.
      const isNeeded = isWhole || verifiesIndexes || (smallestKey[0] as number) < TABLE.entry
      const repair = async (block: DamagedBlock): Promise<boolean> => {
        const index = lastIndexIn(block, file)
        if (index === null || (await mayDiscard?.(index, damaged(path, block.problem))) !== true) return false
        if (repairedFolder !== folder) await replaceLinkWithCopy(join(repairedFolder, name))
        await emptyBlock(join(repairedFolder, name), block)
        return true
      }
      const check = isNeeded
        ? tableProblem(path, { sizeBytes, isWhole, scratch, repair })
        : isRead
          ? readingProblem(path, sizeBytes, scratch)
          : sizeProblem(path, sizeBytes)
      const problem = await withPathInError(path, check)
      if (problem !== null) throw damaged(path, problem)
    }
  }
  await Promise.all(Array.from({ length: TABLE_CHECK_CONCURRENCY }, checkSome))
}

/** Tracks how many more bytes of table files may be checked at this startup. */
class Budget {
  #bytes: number

  constructor(bytes: number) {
    this.#bytes = bytes
  }

  take(bytes: number): boolean {
    if (bytes > this.#bytes) return false
    this.#bytes -= bytes
    return true
  }
}

/** Adds the path to a read error, because the system's error doesn't include it. */
async function withPathInError<T>(path: string, reading: Promise<T>): Promise<T> {
  return await reading.catch((error: unknown) => {
    throw fileFailure(`The file '${path}' can't be read`, error)
  })
}

function shuffled<T>(list: readonly T[]): T[] {
  return list
    .map((item) => ({ item, place: Math.random() }))
    .sort((a, b) => a.place - b.place)
    .map(({ item }) => item)
}

function unreadable(damagedAt: number | null): string {
  return `byte ${damagedAt} is part of a record that can't be read, with intact records after it`
}

function damaged(path: string, reason: string): RaftError {
  return new DamagedFile(path, reason)
}
