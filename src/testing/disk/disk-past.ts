// The earlier lives of one simulated disk: what it held before it was wiped or put back, and the copy that it may be put back to.
import type { StoredSnapshot } from '../../interfaces/snapshot-store.js'
import type { HeldStore } from './held-store.js'
import type { LogMedium } from './medium.js'

/** All that was durable on a disk at one moment. */
export interface DiskCopy {
  readonly held: HeldStore
  readonly medium: LogMedium | null
  readonly snapshot: StoredSnapshot | null
}

export class DiskPast {
  /** The latest one since the disk was wiped; null for none. */
  copy: DiskCopy | null = null
  readonly #disk: { readonly held: HeldStore }
  /** Oldest first. */
  readonly #lost: HeldStore[] = []
  /** How many of them are from before the last wipe. */
  #wipedCount = 0

  constructor(disk: { readonly held: HeldStore }) {
    this.#disk = disk
  }

  /** That content is gone from the disk. */
  add(lost: HeldStore): void {
    this.#lost.push(lost)
  }

  /** An empty store has taken its place. */
  wiped(): void {
    this.#wipedCount = this.#lost.length
    this.copy = null
  }

  get wasWiped(): boolean {
    return this.#wipedCount > 0
  }

  /** All that was ever on the disk, the present content first. */
  get stores(): readonly HeldStore[] {
    return [this.#disk.held, ...this.#lost]
  }

  /** All that the store with this id has held, even if it is lost: its promises counted. Of the present store if no id is known. */
  storesOf(storeId: string | undefined): readonly HeldStore[] {
    if (storeId === undefined || !this.wasWiped) return [this.#disk.held, ...this.#lost.slice(this.#wipedCount)]
    return this.stores.filter(({ identity }) => identity?.storeId === storeId)
  }

  /** What the disk held before it was put back, until it has caught up again; otherwise null. */
  get forgotten(): HeldStore | null {
    const last = this.#lost.length > this.#wipedCount ? this.#lost.at(-1) : undefined
    return last !== undefined && this.#disk.held.isBehind(last) ? last : null
  }
}
