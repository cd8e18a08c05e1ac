// Flips one bit in the files of a closed log, each time in a fresh copy, and checks the store. Either the bit is
// unused, or the store must report RAFT_CORRUPTION and name the location. It must never return a wrong entry or lose
// one (H81, H82).
import { cp, mkdtemp, readdir, rm, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { isRaftError } from '../../../../dist/base/errors.js'
import { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import { batchRecordsOf, CRASH_STORES, type StorageMaker } from './crash-stores.js'
import { flipBit } from './damages.js'
import { checkRestoredLog } from './log-checker.js'
import { lastNumber, NumberedLog } from './numbered-log.js'

interface FlipRunOptions {
  readonly store: string
  readonly flips: number
  readonly seed: bigint
  /** An existing directory, in which the run creates a temporary one. */
  readonly directory: string
  readonly onProgress: (line: string) => void
}

interface FlipTotals {
  flips: number
  /** Flips for which the store reported RAFT_CORRUPTION and named the directory. */
  reported: number
  /** Flips of an unused bit, which left the log intact. */
  unused: number
  lost: number
  invented: number
  /** LevelDB's batch records in the undamaged logs. */
  batchRecords: number
}

/**
 * The number of writes in each session of each log. The log is closed and reopened between sessions, which makes
 * LevelDB convert its journal into tables. Sessions are short, so that most bits belong to the files' structure.
 */
const SESSIONS: readonly (readonly number[])[] = [[3], [30], [12, 1], [9, 9, 9, 9, 5], [45, 25]]
const PROGRESS_FLIPS = 100

interface ClosedLog {
  readonly directory: string
  readonly number: number
  readonly files: readonly { readonly path: string; readonly bytes: number }[]
}

export async function runFlips(options: FlipRunOptions): Promise<FlipTotals> {
  const { store, flips, seed, onProgress } = options
  const make = CRASH_STORES[store] as StorageMaker
  const root = await mkdtemp(join(options.directory, 'helios-flips-'))
  const totals: FlipTotals = { flips: 0, reported: 0, unused: 0, lost: 0, invented: 0, batchRecords: 0 }
  const random = new SimulationRandom(seed)
  try {
    const logs: ClosedLog[] = []
    for (const [at, sessions] of SESSIONS.entries()) logs.push(await closedLog(make, join(root, `log-${at}`), sessions))
    for (const { directory } of logs) totals.batchRecords += await batchRecordsOf(store, directory)
    while (totals.flips < flips) {
      const log = random.pick(logs)
      const copy = join(root, 'copy')
      await cp(log.directory, copy, { recursive: true })
      const bit = pickBit(log, random)
      await flipBit(join(copy, bit.path), bit)
      const problem = await checkFlip(make, { copy, number: log.number, totals })
      totals.flips++
      if (problem !== null) onProgress(`bit ${bit.bit} of byte ${bit.offset} in ${bit.path}, seed ${seed}: ${problem}`)
      await rm(copy, { recursive: true })
      if (totals.flips % PROGRESS_FLIPS !== 0 && totals.flips !== flips) continue
      onProgress(`${totals.flips} of ${flips} bits: ${totals.reported} reported, ${totals.unused} in no use`)
    }
    return totals
  } finally {
    await rm(root, { recursive: true, force: true })
  }
}

async function closedLog(make: StorageMaker, directory: string, sessions: readonly number[]): Promise<ClosedLog> {
  let number = 0
  for (const writes of sessions) {
    const { logStore } = make(directory)
    const log = NumberedLog.after(await lastNumber(logStore, await logStore.open()))
    for (let left = writes; left > 0; left--) {
      const { batch, compactTo } = log.next()
      await logStore.write(batch)
      if (compactTo !== null) await logStore.compact(compactTo)
    }
    number = log.number
    await logStore.close()
  }
  const files: { path: string; bytes: number }[] = []
  for (const path of await readdir(directory, { recursive: true })) {
    const info = await stat(join(directory, path))
    if (info.isFile() && info.size > 0) files.push({ path, bytes: info.size })
  }
  return { directory, number, files }
}

interface Bit {
  readonly path: string
  readonly offset: number
  readonly bit: number
}

/**
 * Picks half of the bits uniformly over all bytes, and half from a uniformly chosen file, because small files matter
 * just as much.
 */
function pickBit({ files }: ClosedLog, random: SimulationRandom): Bit {
  let file = random.pick(files)
  if (random.chance(0.5)) {
    let at = random.integer(0, files.reduce((sum, { bytes }) => sum + bytes, 0) - 1)
    file = files.find(({ bytes }) => (at -= bytes) < 0) ?? file
  }
  return { path: file.path, offset: random.integer(0, file.bytes - 1), bit: random.integer(0, 7) }
}

/** Opens the damaged copy and counts the outcome. Returns a description of the violation, or null. */
async function checkFlip(
  make: StorageMaker,
  { copy, number, totals }: { copy: string; number: number; totals: FlipTotals },
): Promise<string | null> {
  const { logStore } = make(copy)
  try {
    const { lost, invented } = await checkRestoredLog(logStore, await logStore.open(), { least: number, most: number })
    totals.lost += lost.length
    totals.invented += invented.length
    if (lost.length + invented.length > 0) return [...lost, ...invented].slice(0, 3).join('; ')
    totals.unused++
    return null
  } catch (error) {
    if (!isRaftError(error)) throw error
    if (error.code === 'RAFT_CORRUPTION' && error.message.includes(copy)) {
      totals.reported++
      return null
    }
    totals.lost++
    return `neither damage nor its place is named: ${error.code}: ${error.message}`
  } finally {
    await logStore.close()
  }
}
