// Serves the reads of one database. Those that are made together share a read barrier and one call of LevelDB.
// abstract-level promises that a read doesn't see a later write of the same object, even one that isn't awaited. A read
// can be served only after its barrier, so such a write waits for that: one round trip, however slowly the result is used.
import type { Sealed } from '../state/records.js'
import type { View } from '../state/view.js'
import type { Pair } from '../write-command.js'
import type { Link } from './link.js'

/** Reads that wait for their barrier. */
export interface PendingRead {
  readonly isPending: boolean
  /** Never rejects. */
  readonly done: Promise<void>
}

type Values = readonly (Sealed | undefined)[]

interface Waiter<T> {
  readonly resolve: (value: T) => void
  readonly reject: (error: unknown) => void
}

const NONE: readonly PendingRead[] = []

class ReadGroup implements PendingRead {
  isPending = true
  done: Promise<void> = Promise.resolve()
  readonly keys: string[] = []
  readonly gets: (Waiter<Values> & { readonly count: number })[] = []
  readonly views: Waiter<View>[] = []
  /** The keys so far, indexed only if a write asks. */
  readonly #indexed = new Set<string>()
  #indexedCount = 0

  wouldSee(writes: readonly Pair[]): boolean {
    if (this.views.length > 0) return true
    while (this.#indexedCount < this.keys.length) this.#indexed.add(this.keys[this.#indexedCount++] as string)
    return writes.some(([key]) => this.#indexed.has(key))
  }
}

export class ReadQueue {
  readonly #link: Link
  readonly #pending = new Set<ReadGroup>()
  readonly #running = new Set<Promise<void>>()
  /** The group that has not asked for its barrier yet. */
  #gathering: ReadGroup | null = null
  /** The groups that have passed their barrier, and wait for the next call of LevelDB. */
  readonly #passed: ReadGroup[] = []
  #begun: Promise<void> = Promise.resolve()

  constructor(link: Link) {
    this.#link = link
  }

  /** @throws LevelError */
  getMany(keys: readonly string[]): Promise<Values> {
    if (this.#link.consistency === 'local') return this.#link.store.getMany(keys)
    const group = this.#group()
    return new Promise((resolve, reject) => {
      group.gets.push({ count: keys.length, resolve, reject })
      for (const key of keys) group.keys.push(key)
    })
  }

  /** Pins the state. The caller closes the view. @throws LevelError, only as a rejection */
  view(): View | Promise<View> {
    if (this.#link.consistency !== 'local')
      return new Promise((resolve, reject) => this.#group().views.push({ resolve, reject }))
    try {
      return this.#link.store.clientView()
    } catch (error) {
      return Promise.reject(error)
    }
  }

  /** Returns the reads that would see these writes if they were sent now. */
  thatWouldSee(writes: readonly Pair[]): readonly PendingRead[] {
    return this.#pending.size === 0 ? NONE : [...this.#pending].filter((group) => group.wouldSee(writes))
  }

  /** Resolves once every `getMany` so far has settled. */
  async idle(): Promise<void> {
    await Promise.all([...this.#pending].filter(({ gets }) => gets.length > 0).map(({ done }) => done))
    await Promise.all(this.#running)
  }

  #group(): ReadGroup {
    if (this.#gathering !== null) return this.#gathering
    const group = new ReadGroup()
    this.#gathering = group
    this.#pending.add(group)
    group.done = group.done.then(() => this.#serve(group))
    return group
  }

  async #serve(group: ReadGroup): Promise<void> {
    // A later read needs a barrier of its own, or it could miss a write that was acknowledged in between.
    this.#gathering = null
    try {
      await this.#link.barrier()
      for (const waiter of group.views) this.#pin(waiter)
      if (group.gets.length > 0) await this.#get(group)
    } catch (error) {
      for (const { reject } of [...group.views, ...group.gets]) reject(error)
    }
    group.isPending = false
    this.#pending.delete(group)
  }

  #pin({ resolve, reject }: Waiter<View>): void {
    try {
      resolve(this.#link.store.clientView())
    } catch (error) {
      reject(error)
    }
  }

  /**
   * Resolves once the keys are being read. Calls from separate macrotasks have a barrier each, but the node passes many
   * barriers together, and a call of LevelDB costs more than a key.
   */
  #get(group: ReadGroup): Promise<void> {
    if (this.#passed.push(group) === 1) this.#begun = Promise.resolve().then(() => this.#read(this.#passed.splice(0)))
    return this.#begun
  }

  #read(groups: readonly ReadGroup[]): void {
    const wanted: string[] = []
    for (const { keys } of groups) for (const key of keys) wanted.push(key)
    const running = this.#link.store.getMany(wanted).then(
      (values) => {
        this.#running.delete(running)
        let at = 0
        for (const { gets } of groups) for (const { count, resolve } of gets) resolve(values.slice(at, (at += count)))
      },
      (error: unknown) => {
        this.#running.delete(running)
        for (const { gets } of groups) for (const { reject } of gets) reject(error)
      },
    )
    this.#running.add(running)
  }
}
