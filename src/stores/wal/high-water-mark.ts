// The log's high-water mark, stored in a small separate file. It detects a log that lost its tail, which the segments
// alone can't. It names a batch that is already durable, so it never has to be withdrawn: every later batch has a
// higher number (H81, H88). A second record in the same write holds the commit position.
//
// An end marker in the log would be lost with the end. The mark lags, because updating it on every write would double
// the syncs.
import type { LogPosition } from '../../interfaces/log-store.js'
import { RecordReader, RecordWriter } from '../files/record.js'
import { isExhaustion } from '../files/exhaustion.js'
import type { LogFile, LogFiles } from './log-files.js'

/** The position of a batch that is known to be durable. */
export interface HighWaterMark {
  /** The log's seed, as in its segment headers. */
  readonly seed: number
  readonly segment: number
  readonly batchNumber: number
  /** The commit position that the node last recorded, if any. */
  readonly committed?: LogPosition | undefined
}

const NAME = 'reached'
/** Temporary name of the file while it is being created. */
const UNFINISHED_NAME = 'reached.new'
const KEY: Uint8Array = new TextEncoder().encode(NAME)
const COMMITTED_KEY: Uint8Array = new TextEncoder().encode('committed')
const FILE_BYTES = 512
/** Size of a record of three numbers. Both records fit in one sector, which is written atomically. */
const RECORD_BYTES = 29

/**
 * Reads the high-water mark. Resolves to null if the file is missing or invalid. A lost tail then can't be detected,
 * but the file holds no other essential data.
 */
export async function readHighWaterMark(files: LogFiles, names: readonly string[]): Promise<HighWaterMark | null> {
  if (!names.includes(NAME)) return null
  const file = await files.open(NAME)
  const bytes = await file.read(0, 2 * RECORD_BYTES).finally(() => file.close())
  const first = numbersIn(KEY, bytes.subarray(0, RECORD_BYTES))
  if (first === null) return null
  const [seed, segment, batchNumber] = first
  const second = numbersIn(COMMITTED_KEY, bytes.subarray(RECORD_BYTES))
  // Use the stored commit position only if its seed (the log's random id) matches. The record may be left over from an
  // earlier log in this directory.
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

/** Writes the high-water mark file of an open log. */
export class HighWaterMarkFile {
  readonly #files: LogFiles
  #file: LogFile | null = null
  #recorded: HighWaterMark | null = null
  /** Whether writing the file failed for lack of resources. The log then runs without it until it is reopened. */
  #isMissing = false

  constructor(files: LogFiles) {
    this.#files = files
  }

  /** Writes the mark and resolves once it is durable. The batch must already be durable. */
  async update(mark: HighWaterMark): Promise<void> {
    const isRecorded = mark.batchNumber === this.#recorded?.batchNumber && mark.committed === this.#recorded.committed
    if (this.#isMissing || isRecorded) return
    try {
      this.#file ??= await this.#open()
      await this.#file.write(0, encode(mark))
      this.#recorded = mark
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
