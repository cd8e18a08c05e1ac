// How far the log has got, in a small file of its own. Segments can't tell a log that lost its end from a shorter one;
// this file can. It names a batch that was durable before, so it never has to be withdrawn: whatever is written later,
// by this release or by an older one that knows nothing of the file, has a higher number (H81, H88). A second record in
// the same write says how far the log is committed. An older release leaves that one as it is, and it stays true as
// well.
import type { LogPosition } from '../../interfaces/log-store.js'
import { RecordReader, RecordWriter } from '../files/record.js'
import { isExhaustion } from '../files/exhaustion.js'
import type { LogFile, LogFiles } from './log-files.js'

/** A batch that was durable. */
export interface HighWaterMark {
  /** Of the log, as in the headers of its segments. */
  readonly seed: number
  readonly segment: number
  readonly batchNumber: number
  /** What the node last noted; left out for nothing. */
  readonly committed?: LogPosition | undefined
}

const NAME = 'reached'
/** Name of the file until it holds something. */
const UNFINISHED_NAME = 'reached.new'
const KEY: Uint8Array = new TextEncoder().encode(NAME)
const COMMITTED_KEY: Uint8Array = new TextEncoder().encode('committed')
const FILE_BYTES = 512
/** A record of three numbers. Both are in one sector, which is written whole. */
const RECORD_BYTES = 29

/**
 * What the file says. Null if it doesn't exist, as in a log of an older release, or can't be understood: then it can't
 * tell whether something is missing, and nothing is lost with it.
 */
export async function readHighWaterMark(files: LogFiles, names: readonly string[]): Promise<HighWaterMark | null> {
  if (!names.includes(NAME)) return null
  const file = await files.open(NAME)
  const bytes = await file.read(0, 2 * RECORD_BYTES).finally(() => file.close())
  const first = numbersIn(KEY, bytes.subarray(0, RECORD_BYTES))
  if (first === null) return null
  const [seed, segment, batchNumber] = first
  const second = numbersIn(COMMITTED_KEY, bytes.subarray(RECORD_BYTES))
  // An older release may have begun another log here.
  const committed = second?.[0] === seed ? { committed: { index: second[1], term: second[2] } } : {}
  return { seed, segment, batchNumber, ...committed }
}

function numbersIn(key: Uint8Array, record: Uint8Array): readonly [number, number, number] | null {
  try {
    const reader = new RecordReader(key, record, (reason) => new Error(reason))
    return reader.finish(() => [reader.count(), reader.count(), reader.count()])
  } catch {
    return null
  }
}

/** Writes the file of one log, as long as that is open. */
export class HighWaterMarkFile {
  readonly #files: LogFiles
  #file: LogFile | null = null
  #noted: HighWaterMark | null = null
  /** There was no room for it. The log does without, until it is opened again. */
  #isMissing = false

  constructor(files: LogFiles) {
    this.#files = files
  }

  /** Durable when it resolves. The batch must be durable already. */
  async note(reached: HighWaterMark): Promise<void> {
    const isNoted = reached.batchNumber === this.#noted?.batchNumber && reached.committed === this.#noted.committed
    if (this.#isMissing || isNoted) return
    try {
      this.#file ??= await this.#open()
      await this.#file.write(0, encode(reached))
      this.#noted = reached
    } catch (error) {
      if (!isExhaustion(error)) throw error
      this.#isMissing = true
    }
  }

  async close(): Promise<void> {
    await this.#file?.close()
    this.#file = null
  }

  async #open(): Promise<LogFile> {
    const files = this.#files
    if (!(await files.names()).includes(NAME)) {
      await files.create(UNFINISHED_NAME, FILE_BYTES)
      await files.rename(UNFINISHED_NAME, NAME)
    }
    return await files.open(NAME)
  }
}

function encode({ seed, segment, batchNumber, committed }: HighWaterMark): Uint8Array {
  const first = new RecordWriter().count(seed).count(segment).count(batchNumber).seal(KEY)
  if (committed === undefined) return first
  const second = new RecordWriter().count(seed).count(committed.index).count(committed.term).seal(COMMITTED_KEY)
  return Buffer.concat([first, second])
}
