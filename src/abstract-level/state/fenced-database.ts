// Ensures that no LevelDB snapshot stays open across two writes, including the implicit snapshots of `getMany` and
// iterators. This rule (the fence) avoids the bug google/leveldb#320 in classic-level's LevelDB 1.20. If a LevelDB
// snapshot is older than a write in a compaction's input tables, the compaction keeps several versions of a key, and
// may split them over two tables. A later compaction can then expose the old version, or undo a deletion. The rule
// suffices because a write reaches a table only after the next write has begun. The start of a requested compaction
// counts as a write.
import type { AbstractSnapshot } from 'abstract-level'
import type { Database, Reader } from './database.js'

/**
 * Which content a read returns: the latest, or the content before the last write. `previous` requires that the last
 * write set `keepsPrevious`.
 */
export type ReadPoint = 'latest' | 'previous'

/**
 * A function that reads the database. It must close its iterators and LevelDB snapshots before it ends, and must not
 * wait for a write.
 */
export type Read<T> = (reader: Reader, snapshot: AbstractSnapshot | undefined) => T

export class FencedDatabase {
  readonly #database: Database
  readonly #reads = new Set<Promise<unknown>>()
  #previous: AbstractSnapshot | undefined

  constructor(database: Database) {
    this.#database = database
  }

  readSync<T>(point: ReadPoint, read: Read<T>): T {
    return read(this.#database.reader, point === 'previous' ? this.#previous : undefined)
  }

  /** Calls `read` synchronously. The next write waits until the promise from `read` has settled. */
  read<T>(point: ReadPoint, read: Read<Promise<T>>): Promise<T> {
    const reading = this.readSync(point, read)
    const end = (): void => void this.#reads.delete(reading)
    this.#reads.add(reading)
    reading.then(end, end)
    return reading
  }

  /**
   * Waits for the reads in progress, then calls `write`. Reads that start after this call don't wait for the write,
   * and don't delay it. Calls never overlap.
   * @param options - `keepsPrevious` keeps the content from before this write readable until the next write
   */
  async asWrite(
    write: () => Promise<void>,
    { keepsPrevious = false }: { readonly keepsPrevious?: boolean } = {},
  ): Promise<void> {
    const expired = this.#previous
    this.#previous = keepsPrevious ? this.#database.reader.snapshot() : undefined
    await Promise.allSettled(this.#reads)
    await expired?.close()
    await write()
  }
}
