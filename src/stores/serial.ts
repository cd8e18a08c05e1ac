// Runs async tasks one at a time, in call order. Callers bound the queue: a log store has at most one write, one
// compaction, and the reads that conflict with them.

/** A queue of async tasks that must not overlap. */
export class Serial {
  #tail: Promise<unknown> = Promise.resolve()

  /** Runs `work` after all earlier tasks have settled, and returns its result. */
  run<T>(work: () => Promise<T>): Promise<T> {
    const result = this.#tail.then(work)
    this.#tail = result.catch(() => undefined)
    return result
  }
}
