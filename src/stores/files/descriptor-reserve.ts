// File descriptors that the process reserves for its stores. Otherwise a server in the same process could use them all
// up for clients, and the log couldn't open its next file. Clients are accepted on this thread, so a descriptor that is
// closed and reopened within one event loop turn never goes to a client. The spare descriptors all refer to the null
// device.
import { closeSync, openSync } from 'node:fs'
import { devNull } from 'node:os'
import { hasCode } from '../../base/values.js'

/**
 * Size of the reserve. More than a node has open concurrently: segments, incoming and outgoing snapshots, and
 * directories being synced.
 */
const RESERVE = 16
/** Interval between attempts to refill the reserve, in ms. */
const REFILL_MS = 1_000
/** Minimum interval between counts of the free descriptors, in ms. A count briefly takes them from other threads. */
const COUNT_INTERVAL_MS = 1_000

/** Returns whether `error` means that the process or the system has too many open files. */
export function lacksDescriptors(error: unknown): boolean {
  return hasCode(error, 'EMFILE', 'ENFILE')
}

class DescriptorReserve {
  readonly #spares: number[] = []
  #holderCount = 0
  #lentCount = 0
  #hasLent = false
  #countAtMs = 0
  #timer: NodeJS.Timeout | null = null

  /** Increments the reference count. The reserve is kept for as long as it has a holder. */
  hold(): void {
    this.#holderCount += 1
    this.#refill()
  }

  release(): void {
    this.#holderCount -= 1
    if (this.#holderCount === 0) this.freeAll()
  }

  /** Returns whether a spare had to be lent, and descriptors have been scarce at each count since. */
  isStillNeeded(): boolean {
    if (!this.#hasLent || performance.now() < this.#countAtMs) return this.#hasLent
    this.#countAtMs = performance.now() + COUNT_INTERVAL_MS
    const opened = openSpares(RESERVE)
    for (const descriptor of opened) closeSync(descriptor)
    this.#hasLent = opened.length < RESERVE
    return this.#hasLent
  }

  /**
   * Frees a spare descriptor and runs `open`, or returns null if the reserve is empty. Call `reclaim` in the same
   * event loop turn that closes the file.
   */
  lend<T>(open: () => T): T | null {
    const spare = this.#spares.pop()
    if (spare === undefined) return null
    closeSync(spare)
    this.#lentCount += 1
    this.#hasLent = true
    try {
      return open()
    } catch (error) {
      try {
        // An open on another thread can take the freed descriptor first. Giving up here would make the caller free the
        // whole reserve, for clients to take.
        if (lacksDescriptors(error)) return this.lend(open)
        throw error
      } finally {
        this.reclaim()
      }
    }
  }

  reclaim(): void {
    this.#lentCount -= 1
    if (this.#missingCount > 0) this.#spares.push(...openSpares(1))
    this.#refillLater()
  }

  /**
   * Frees all spare descriptors for whichever code opens a file next. Needed for LevelDB, which opens its files on
   * other threads and so can't use `lend`.
   */
  freeAll(): void {
    for (const spare of this.#spares.splice(0)) closeSync(spare)
    this.#refillLater()
  }

  get #missingCount(): number {
    return this.#holderCount === 0 ? 0 : RESERVE - this.#lentCount - this.#spares.length
  }

  /**
   * Refills the reserve of spare file descriptors, but only if twice the missing number can be opened. This avoids
   * taking back released descriptors that other code still needs.
   */
  #refill(): void {
    const count = this.#missingCount
    const opened = openSpares(2 * count)
    if (opened.length === 2 * count) this.#spares.push(...opened.splice(count))
    for (const descriptor of opened) closeSync(descriptor)
    this.#refillLater()
  }

  #refillLater(): void {
    if (this.#timer !== null) clearTimeout(this.#timer)
    this.#timer = this.#missingCount > 0 ? setTimeout(() => this.#refill(), REFILL_MS).unref() : null
  }
}

/** One reserve per process, because the descriptor limit is per process. */
export const DESCRIPTOR_RESERVE: DescriptorReserve = new DescriptorReserve()

/** Opens up to `count` spare descriptors. */
function openSpares(count: number): number[] {
  const opened: number[] = []
  try {
    while (opened.length < count) opened.push(openSync(devNull, 'r'))
  } catch {
    // Return the descriptors opened so far. Either none are left, or the process may not open the null device, as under
    // Node's permission model.
  }
  return opened
}
