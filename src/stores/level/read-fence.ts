// Keeps the log's reads from triggering google/leveldb#320, a bug in the LevelDB of classic-level. Every iterator holds
// a LevelDB snapshot. If that snapshot is still open when a later write is flushed to a table, compactions may put a
// key's old version ahead of its new one, so that an overwritten or deleted record comes back. A flush begins only
// during `compactRange` or at the start of a write, and never includes the write that starts it. So a read may overlap
// one write, but must end before the next write starts. During `compactRange`, a read must not overlap any write.

/** Orders the reads, writes and requested compactions of one database. */
export class ReadFence {
  readonly #reads = new Set<Promise<unknown>>()
  /** The reads in progress that may have started before the last write finished. */
  readonly #olderReads = new Set<Promise<unknown>>()
  /** Resolves when the write in progress has settled; null if there is none. */
  #writing: Promise<unknown> | null = null
  #isCompacting = false

  /** Runs a read, which must open and close its own iterator. Keep it short, because a write may wait for it. */
  async read<T>(work: () => Promise<T>): Promise<T> {
    while (this.#isCompacting && this.#writing !== null) await this.#writing
    const reading = work()
    this.#reads.add(reading)
    try {
      return await reading
    } finally {
      this.#reads.delete(reading)
      this.#olderReads.delete(reading)
    }
  }

  /** Runs a write. Calls must not overlap. */
  async write(work: () => Promise<void>): Promise<void> {
    const writing = after(this.#isCompacting ? this.#reads : this.#olderReads, work)
    this.#writing = writing.catch(() => undefined)
    try {
      await writing
    } finally {
      this.#writing = null
      for (const reading of this.#reads) this.#olderReads.add(reading)
    }
  }

  /** Runs `compactRange`, during which no read may overlap a write. Calls to this method must not overlap. */
  async compact(work: () => Promise<void>): Promise<void> {
    this.#isCompacting = true
    try {
      await after(this.#reads, work)
    } finally {
      this.#isCompacting = false
    }
  }
}

function after(reads: ReadonlySet<Promise<unknown>>, work: () => Promise<void>): Promise<void> {
  return reads.size === 0 ? work() : Promise.allSettled(reads).then(work)
}
