// The history of one simulated disk: its contents before each wipe or rollback, and the copy that it can be rolled back
// to.
import type { StoredSnapshot } from '../../interfaces/snapshot-store.js'
import type { DurableStore } from './durable-store.js'
import type { LogMedium } from './medium.js'

/** The durable contents of a disk at one point in time. */
export interface DiskCopy {
  readonly held: DurableStore
  readonly medium: LogMedium | null
  readonly snapshot: StoredSnapshot | null
  readonly markers: ReadonlyMap<string, string>
  /** A copy of the states on disk; undefined if the run has none. */
  readonly states?: unknown
}

export class DiskHistory {
  /** The latest saved copy of the disk, for a rollback; null if none was made since the last wipe. */
  copy: DiskCopy | null = null
  readonly #disk: { readonly held: DurableStore }
  /** What the disk held before each wipe or rollback, oldest first. */
  readonly #lost: DurableStore[] = []
  /** Number of items in `#lost` that date from before the last wipe. */
  #wipedCount = 0
  /**
   * Whether the disk has, at any time since its last rollback, caught up with the data that it held before that
   * rollback.
   */
  #hasCaughtUp = false

  constructor(disk: { readonly held: DurableStore }) {
    this.#disk = disk
  }

  /** Saves the contents that the disk held before a wipe or rollback. */
  add(lost: DurableStore): void {
    this.#lost.push(lost)
    this.#hasCaughtUp = false
  }

  /**
   * Called before each write takes effect. A disk that has caught up after a rollback still counts as caught up if a
   * leader later replaces its uncommitted entries with a shorter log, or with entries of an earlier term.
   */
  beforeWrite(): void {
    this.#hasCaughtUp = this.forgotten === null
  }

  /** Records that the disk now holds an empty store. */
  wiped(): void {
    this.#wipedCount = this.#lost.length
    this.copy = null
  }

  get wasWiped(): boolean {
    return this.#wipedCount > 0
  }

  /** Every version of the disk's contents, starting with the current one. */
  get stores(): readonly DurableStore[] {
    return [this.#disk.held, ...this.#lost]
  }

  /**
   * Returns the current and past contents of the store with this id, or of the current store if no id is given. Past
   * contents matter because acknowledgements sent before a wipe or rollback still counted.
   */
  storesOf(storeId: string | undefined): readonly DurableStore[] {
    if (storeId === undefined || !this.wasWiped) return [this.#disk.held, ...this.#lost.slice(this.#wipedCount)]
    return this.stores.filter(({ identity }) => identity?.storeId === storeId)
  }

  /**
   * What the disk held just before its last rollback. Null if it was not rolled back, or has caught up with that state.
   */
  get forgotten(): DurableStore | null {
    if (this.#hasCaughtUp) return null
    const last = this.#lost.length > this.#wipedCount ? this.#lost.at(-1) : undefined
    return last !== undefined && this.#disk.held.isBehind(last) ? last : null
  }
}
