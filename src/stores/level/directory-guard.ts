// Checks LevelDB's files before LevelDB opens them. LevelDB begins an empty database when the root file is gone, drops
// damaged records of its journal, doesn't miss a lost journal, and verifies no checksum of a table. Acknowledged writes
// would be lost silently. A torn last write isn't damage, because it was never acknowledged: LevelDB cuts it (H81, H85,
// H88).
import { readdir, readFile, unlink } from 'node:fs/promises'
import { join } from 'node:path'
import { RaftError } from '../../errors.js'
import { countIn } from './counted-batch.js'
import { fileFailure } from '../files/directory.js'
import { LEAVE_OFF } from '../files/failures.js'
import { journalName, journalsAmong, tableNames } from './file-names.js'
import { TABLE } from './keys.js'
import { scanJournal } from './journal.js'
import { type Manifest, readManifest } from './manifest.js'
import { REACHED, type HighWaterMark, readHighWaterMark } from './high-water-mark.js'
import { readingProblem, Scratch, sizeProblem, tableProblem } from './table.js'
import { isRangeError } from '../../values.js'

const ROOT = 'CURRENT'
/** What it holds until the database has been opened once. A journal is there before that ends. */
const FIRST_ROOT = 'MANIFEST-000001\n'
/** Files that exist only once the database has been in use: tables, its own journal, and the note of how far it got. */
const CONTENT: RegExp = new RegExp(`\\.(ldb|sst|log)$|^${REACHED}$`)
/** Tables that are read at the same time. */
const TABLES_AT_ONCE = 2
/**
 * Bytes of tables that are fully verified at each start. This takes a new process 0.1 s, most of it to compile this
 * code.
 */
const VERIFIED_BYTES = 8 * 1024 * 1024
/** Bytes of tables that are at least read at each start: all of most logs, because a snapshot comes after 64 MiB. */
const READ_BYTES = 128 * 1024 * 1024

/**
 * Whether there is a database already. Removes the root file of one that LevelDB was only about to make: a power cut may
 * have emptied its manifest, which LevelDB takes for damage.
 * @throws RaftError RAFT_CORRUPTION for a database without its root file
 */
export async function hasDatabase(folder: string): Promise<boolean> {
  const names = await readdir(folder)
  const orphan = names.find((name) => CONTENT.test(name))
  if (names.includes(ROOT)) {
    if (orphan !== undefined || (await readFile(join(folder, ROOT), 'latin1')) !== FIRST_ROOT) return true
    await unlink(join(folder, ROOT))
    return false
  }
  if (orphan === undefined) return false
  throw damaged(folder, `its file ${ROOT} is missing although '${orphan}' is there`)
}

/**
 * Verifies manifest and journals whole, and tables up to `verifiedBytes`. Reads some more tables from beginning to end.
 * Of the remaining ones it verifies only what a start relies on. In a longer log each start chooses other tables, so that
 * one of the next starts finds a place at which LevelDB ends the process.
 * @throws RaftError RAFT_CORRUPTION naming file and place, RAFT_STORAGE naming a file that can't be read
 */
export async function refuseDamage(folder: string, verifiedBytes: number = VERIFIED_BYTES): Promise<void> {
  const names = new Set(await readdir(folder))
  const manifest = await checkedManifest(folder, names)
  const reached = await readHighWaterMark(folder)
  // Otherwise LevelDB has made tables of that journal since, whichever release opened it.
  const isNeeded = reached !== null && reached.journal >= manifest.logNumber
  await checkJournals(folder, journalsOf(names, manifest), isNeeded ? reached : null)
  await checkTables(folder, names, { ...manifest, verifiedBytes })
}

async function checkedManifest(folder: string, names: ReadonlySet<string>): Promise<Manifest> {
  const root = join(folder, ROOT)
  const name = await namingFile(root, readFile(root, 'latin1'))
  if (!/^MANIFEST-\d+\n$/.test(name) || !names.has(name.trimEnd())) {
    throw damaged(root, `it names ${JSON.stringify(name)}, which is not an existing manifest`)
  }
  const path = join(folder, name.trimEnd())
  const { records, damagedAt, behind } = scanJournal(await namingFile(path, readFile(path)))
  if (behind.length > 0) throw damaged(path, unreadable(damagedAt))
  const manifest = understood(path, () => readManifest(records))
  // A journal exists before the manifest names it. If it is missing, it was lost, or the edit that moved its content
  // into tables was.
  const journal = journalName(manifest.logNumber)
  if (manifest.logNumber > 0 && !names.has(journal)) throw damaged(join(folder, journal), 'it is missing')
  return manifest
}

/** The journals that LevelDB will read, in order. The content of older ones is in tables. */
function journalsOf(names: ReadonlySet<string>, { logNumber }: Manifest): readonly string[] {
  return journalsAmong(names)
    .filter((number) => number >= logNumber)
    .map(journalName)
}

/**
 * Each durable write has a number, and none may be missing. After damage in a journal there may be one durable write: a
 * power cut can tear a removal that nobody waited for and spare the write under way after it. A second one proves that
 * the disk once had everything. So does a write up to the one that the log is known to have reached.
 */
async function checkJournals(
  folder: string,
  journals: readonly string[],
  reached: HighWaterMark | null,
): Promise<void> {
  const known = reached?.write ?? 0
  let count: number | null = null
  let damage: RaftError | null = null
  let isSpared = false
  for (const name of journals) {
    const path = join(folder, name)
    const { records, damagedAt, behind } = scanJournal(await namingFile(path, readFile(path)))
    for (const [at, record] of [...records, ...behind].entries()) {
      const next = countIn(record)
      if (next === null) continue
      const isBehind = at >= records.length
      if (isBehind) damage ??= damaged(path, unreadable(damagedAt))
      // Writes before the first one found are in tables, unless there is damage before it.
      const isNext = count === null ? damage === null || next === 1 : next === count + 1
      // Whatever was written to the journal before a durable write was synced with it.
      if (!isNext || isSpared || (isBehind && next <= known))
        throw damage ?? damaged(path, `write ${next} follows write ${count}`)
      isSpared = isBehind
      count = next
    }
    if (damagedAt !== null) damage ??= damaged(path, unreadable(damagedAt))
  }
  if (reached === null || (count ?? 0) >= known) return
  const reason = `its end is lost: the log had come to write ${known}, and the last one there is write ${count ?? 0}`
  throw damaged(join(folder, journalName(reached.journal)), reason)
}

async function checkTables(
  folder: string,
  names: ReadonlySet<string>,
  { tables, verifiedBytes }: Manifest & { readonly verifiedBytes: number },
): Promise<void> {
  const left = inAnyOrder([...tables])
  const [verified, read] = [new Budget(verifiedBytes), new Budget(READ_BYTES)]
  const checkSome = async (): Promise<void> => {
    const scratch = new Scratch()
    for (let table = left.pop(); table !== undefined; table = left.pop()) {
      const [number, { sizeBytes, smallestKey }] = table
      const possible = tableNames(number)
      const name = possible.find((known) => names.has(known))
      if (name === undefined) throw damaged(join(folder, possible[0]), 'it is missing')
      const path = join(folder, name)
      const isWhole = verified.take(sizeBytes)
      const isRead = isWhole || read.take(sizeBytes)
      // Most tables of a large log hold only entries, and a start relies on none of them.
      const isNeeded = isWhole || (smallestKey[0] as number) < TABLE.entry
      const check = isNeeded
        ? tableProblem(path, { sizeBytes, isWhole, scratch })
        : isRead
          ? readingProblem(path, sizeBytes, scratch)
          : sizeProblem(path, sizeBytes)
      const problem = await namingFile(path, check)
      if (problem !== null) throw damaged(path, problem)
    }
  }
  await Promise.all(Array.from({ length: TABLES_AT_ONCE }, checkSome))
}

/** Bytes that may still be spent. */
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

/** The system doesn't say in which file a read failed. */
async function namingFile<T>(path: string, reading: Promise<T>): Promise<T> {
  return await reading.catch((error: unknown) => {
    throw fileFailure(`The file '${path}' can't be read`, error)
  })
}

function inAnyOrder<T>(list: readonly T[]): T[] {
  return list
    .map((item) => ({ item, place: Math.random() }))
    .sort((a, b) => a.place - b.place)
    .map(({ item }) => item)
}

function understood<T>(path: string, read: () => T): T {
  try {
    return read()
  } catch (error) {
    if (isRangeError(error)) throw damaged(path, error.message)
    throw error
  }
}

function unreadable(damagedAt: number | null): string {
  return `byte ${damagedAt} is part of a record that can't be read, with intact records after it`
}

function damaged(path: string, reason: string): RaftError {
  return new RaftError('RAFT_CORRUPTION', `The log is damaged in '${path}': ${reason}. ${LEAVE_OFF}.`)
}
