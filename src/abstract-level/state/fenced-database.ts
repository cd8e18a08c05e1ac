// Keeps every LevelDB snapshot from spanning two writes, including the implicit ones of `getMany` and iterators.
// classic-level's LevelDB 1.20 has google/leveldb#320: a compaction keeps several versions of a key if a snapshot is
// older than a write in its input tables, and may split them over two tables. A later compaction can then expose the old
// version, or undo a deletion. A write reaches a table only after the next write has begun, so the fence prevents this.
import type { AbstractSnapshot } from 'abstract-level'
import type { Database, Operation, Reader } from './database.js'

/** What a read sees: the database as it is, or as it was before the last write, which must have set `keepsPrevious`. */
export type ReadPoint = 'latest' | 'previous'

/** A read. It must close its iterators and snapshots before it ends, and must not wait for a write. */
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

  /** Starts `read` synchronously. The next write waits until it has ended. */
  read<T>(point: ReadPoint, read: Read<Promise<T>>): Promise<T> {
    const reading = this.readSync(point, read)
    const end = (): void => void this.#reads.delete(reading)
    this.#reads.add(reading)
    reading.then(end, end)
    return reading
  }

  /**
   * Waits for the reads in progress, and then writes. Later reads neither wait nor delay this write. Calls never overlap.
   * @param options - `keepsPrevious` keeps the present content readable until the next call
   */
  async write(
    operations: readonly Operation[],
    { keepsPrevious = false }: { readonly keepsPrevious?: boolean } = {},
  ): Promise<void> {
    const expired = this.#previous
    this.#previous = keepsPrevious ? this.#database.reader.snapshot() : undefined
    await Promise.allSettled(this.#reads)
    await expired?.close()
    await this.#database.write(operations)
  }
}
