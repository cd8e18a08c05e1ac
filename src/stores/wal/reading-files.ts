// Opens segment files for reading, and keeps one open after a large read, because a lagging follower's next read will
// follow. Opening and closing a file takes three turns of the event loop, in which a busy leader may append as much as
// the read returns.
import type { LogFile, LogFiles } from './log-files.js'

/** A file stays open after a read of at least this many bytes. */
const LARGE_READ_BYTES = 1024 * 1024

export class ReadingFiles {
  readonly #files: LogFiles
  /** Segment names are never reused, so the name identifies the content even after the file is recycled. */
  #kept: { readonly name: string; readonly file: LogFile } | null = null
  #isClosed = false

  constructor(files: LogFiles) {
    this.#files = files
  }

  get place(): string {
    return this.#files.place
  }

  /** Resolves to a file that only the caller uses, until it calls `release`. */
  open(name: string): Promise<LogFile> {
    const kept = this.#kept
    if (kept?.name !== name) return this.#files.open(name)
    this.#kept = null
    return Promise.resolve(kept.file)
  }

  /** Closes the file, unless `readBytes` is large. Then it closes the file that was kept before. */
  release(name: string, file: LogFile, readBytes: number): Promise<void> | undefined {
    if (readBytes < LARGE_READ_BYTES || this.#isClosed) return file.close()
    const closing = this.evict()
    this.#kept = { name, file }
    return closing
  }

  /** Closes the kept file, if there is one. A removed file takes disk space for as long as it is open. */
  evict(): Promise<void> | undefined {
    const kept = this.#kept
    this.#kept = null
    return kept?.file.close()
  }

  close(): Promise<void> | undefined {
    this.#isClosed = true
    return this.evict()
  }
}
