// How far a log has got, in a small file of its own next to LevelDB's. A log that has lost its end looks like one whose
// last write a crash cut off; this file tells them apart (H81). The numbers of journals and writes only rise. So what
// it says stays true as the log grows, even under an older release that doesn't know it, and it is never withdrawn.
import { constants } from 'node:fs'
import { type FileHandle, open, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { hasCode, isRangeError } from '../../values.js'
import { syncDirectory } from '../files/directory.js'
import { RecordReader, RecordWriter } from '../files/record.js'
import { retryOnExhaustion } from '../files/exhaustion.js'
import { writeExactly } from '../files/write-behind.js'

/** A durable write. */
export interface HighWaterMark {
  /** The journal that it went to, or an earlier one. When LevelDB doesn't need that journal any more, the rest says nothing. */
  readonly journal: number
  /** Its number since the database was opened. */
  readonly write: number
}

/** Name of the file. */
export const REACHED = 'reached'
const KEY: Uint8Array = new TextEncoder().encode(REACHED)
const OWNER_ONLY = 0o600

/** What the file in `folder` says; null if there is none, or a crash tore it. Rejects when it can't be read. */
export async function readHighWaterMark(folder: string): Promise<HighWaterMark | null> {
  try {
    return decode(await retryOnExhaustion(() => readFile(join(folder, REACHED))))
  } catch (error) {
    if (hasCode(error, 'ENOENT')) return null
    throw error
  }
}

/** The file of a log that is open. Rejects with the system's error. */
export class HighWaterMarkFile {
  readonly #folder: string
  #file: FileHandle | null = null

  constructor(folder: string) {
    this.#folder = folder
  }

  /** Durable when it resolves. One call at a time. */
  async note({ journal, write }: HighWaterMark): Promise<void> {
    const isFirst = this.#file === null
    // Never cut first: a crash must leave what the file said before, or what it says now.
    this.#file ??= await retryOnExhaustion(() =>
      open(join(this.#folder, REACHED), constants.O_RDWR | constants.O_CREAT, OWNER_ONLY),
    )
    await writeExactly(this.#file, new RecordWriter().count(journal).count(write).seal(KEY), 0)
    await this.#file.sync()
    if (isFirst) await syncDirectory(this.#folder)
  }

  async close(): Promise<void> {
    await this.#file?.close()
    this.#file = null
  }
}

function decode(bytes: Uint8Array): HighWaterMark | null {
  const damage = (reason: string): Error => new RangeError(reason)
  try {
    return new RecordReader(KEY, bytes, damage).finish((reader) => ({ journal: reader.count(), write: reader.count() }))
  } catch (error) {
    if (isRangeError(error)) return null
    throw error
  }
}
