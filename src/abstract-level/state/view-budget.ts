// Counts a store's open views (iterators and read snapshots) and the memory that they retain, and enforces the limits
// on both.
import { LevelError } from '../errors.js'
import { LEVEL_LIMITS } from '../limits.js'
import type { WriteBuffer } from './write-buffer.js'

const ADVICE = 'close each iterator and snapshot after use, with `for await`, `all()` or `close()`'

export class ViewBudget {
  count = 0
  /** The number of open views that read from each write buffer. */
  readonly #pins = new Map<WriteBuffer, number>()

  /**
   * Returns the size of the write buffers that only open views retain.
   * @param live - the buffers that the store still needs
   */
  bytesBesides(live: readonly WriteBuffer[]): number {
    let sum = 0
    for (const buffer of this.#pins.keys()) if (!live.includes(buffer)) sum += buffer.sizeBytes
    return sum
  }

  /** Returns the error for opening another view if a limit is reached; otherwise null. */
  refusal(live: readonly WriteBuffer[]): LevelError | null {
    const { views, viewBytes } = LEVEL_LIMITS
    if (this.count < views && this.bytesBesides(live) <= viewBytes) return null
    const problem =
      this.count >= views
        ? `${views} iterators and snapshots are open`
        : `${this.count} open iterators and snapshots keep more than ${viewBytes / 2 ** 20} MiB of old writes in memory`
    return new LevelError('LEVEL_OVERLOADED', `${problem}: ${ADVICE}`, { retryable: true })
  }

  add(buffers: readonly WriteBuffer[]): void {
    this.count += 1
    for (const buffer of buffers) this.#pins.set(buffer, (this.#pins.get(buffer) ?? 0) + 1)
  }

  remove(buffers: readonly WriteBuffer[]): void {
    this.count -= 1
    for (const buffer of buffers) {
      const pins = (this.#pins.get(buffer) as number) - 1
      if (pins === 0) this.#pins.delete(buffer)
      else this.#pins.set(buffer, pins)
    }
  }
}
