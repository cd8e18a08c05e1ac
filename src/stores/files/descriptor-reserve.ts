// Descriptors that this process reserves for its stores. A server in the same process accepts clients until it has none
// left, and the log couldn't open its next file then. Clients are accepted on this thread, so a descriptor that changes
// hands within one turn never goes to one of them. Opens nothing but the null device.
import { closeSync, openSync } from 'node:fs'
import { devNull } from 'node:os'
import { hasCode } from '../../values.js'

/** More than a node has open at once: segments, snapshots in both directions, and directories that it syncs. */
const RESERVE = 16
/** Between two attempts to fill it up, ms. */
const REFILL_MS = 1_000

/** Whether the process or the machine has too many open files. */
export function lacksDescriptors(error: unknown): boolean {
  return hasCode(error, 'EMFILE', 'ENFILE')
}

class DescriptorReserve {
  readonly #spares: number[] = []
  #holderCount = 0
  #lentCount = 0
  #timer: NodeJS.Timeout | null = null

  /** The reserve exists as long as somebody holds it. */
  hold(): void {
    this.#holderCount += 1
    this.#refill()
  }

  release(): void {
    this.#holderCount -= 1
    if (this.#holderCount === 0) this.giveUp()
  }

  /** Runs `open` with a descriptor free for it; null if the reserve has none. Call `takeBack` in the turn in which that is closed. */
  lend<T>(open: () => T): T | null {
    const spare = this.#spares.pop()
    if (spare === undefined) return null
    closeSync(spare)
    this.#lentCount += 1
    try {
      return open()
    } catch (error) {
      this.takeBack()
      throw error
    }
  }

  takeBack(): void {
    this.#lentCount -= 1
    if (this.#missingCount > 0) this.#spares.push(...openSpares(1))
    this.#refillLater()
  }

  /**
   * Frees them all for whatever opens a file first: LevelDB opens its files on other threads, so nothing can be lent to
   * it.
   */
  giveUp(): void {
    for (const spare of this.#spares.splice(0)) closeSync(spare)
    this.#refillLater()
  }

  get #missingCount(): number {
    return this.#holderCount === 0 ? 0 : RESERVE - this.#lentCount - this.#spares.length
  }

  /** Only when as many stay free: it must not take back what it has given up while that is needed. */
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

/** One per process, like the limit. */
export const DESCRIPTOR_RESERVE: DescriptorReserve = new DescriptorReserve()

/** Up to `count`. */
function openSpares(count: number): number[] {
  const opened: number[] = []
  try {
    while (opened.length < count) opened.push(openSync(devNull, 'r'))
  } catch {
    // There are no more now, or the process may not open that file, as under Node's permission model.
  }
  return opened
}
