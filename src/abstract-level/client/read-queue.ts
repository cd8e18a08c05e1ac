// Serves the reads of one database. Concurrent reads share one LevelDB call, and one wait for the local state to be
// recent enough (the read barrier). abstract-level promises that a read doesn't return the result of a later write made
// through the same database object, even if the read isn't awaited. Such a write therefore waits until the read has
// passed its barrier, which takes one round trip.
import { Queue } from '../../node/platform/queue.js'
import type { Direction } from '../state/pinned-scan.js'
import type { Value } from '../state/extended-values.js'
import type { MergedView } from '../state/merged-view.js'
import type { Pair } from '../write-command.js'
import type { Link } from './link.js'

/** A group of reads that is waiting for its read barrier. */
export interface PendingRead {
  readonly isPending: boolean
  /** Resolves when later writes can no longer affect these reads. Never rejects. */
  readonly done: Promise<void>
}

type Values = readonly (Value | undefined)[]

interface Waiter<T> {
  readonly resolve: (value: T) => void
  readonly reject: (error: unknown) => void
}

interface ViewWaiter extends Waiter<MergedView> {
  readonly scan: Direction | undefined
}

class ReadGroup implements PendingRead {
  /** The group's position in the queue; later groups have higher numbers. */
  readonly number: number
  readonly done: Promise<void>
  readonly keys: string[] = []
  readonly gets: (Waiter<Values> & { readonly count: number })[] = []
  readonly views: ViewWaiter[] = []
  isServed = false
  isPending = true
  resolve!: () => void

  constructor(number: number) {
    this.number = number
    this.done = new Promise((resolve) => (this.resolve = resolve))
  }
}

export class ReadQueue {
  readonly #link: Link
  /**
   * The pending read groups. They finish in order, so a write needs to wait only for the last group that reads its
   * keys.
   */
  readonly #pending = new Queue<ReadGroup>()
  readonly #lastOfKey = new Map<string, ReadGroup>()
  #lastWithView: ReadGroup | null = null
  #lastWithGet: ReadGroup | null = null
  readonly #running = new Set<Promise<void>>()
  /** The group that hasn't requested its read barrier yet, and that new reads can therefore still join. */
  #gathering: ReadGroup | null = null
  /** The read groups that have passed their barrier and are waiting for the next LevelDB call. */
  readonly #passed: ReadGroup[] = []
  #begun: Promise<void> = Promise.resolve()

  constructor(link: Link) {
    this.#link = link
  }

  /** Reads the keys at the database's consistency level. @throws LevelError */
  getMany(keys: readonly string[]): Promise<Values> {
    if (this.#link.consistency === 'local') return this.#link.store.getMany(keys)
    const group = this.#group()
    return new Promise((resolve, reject) => {
      group.gets.push({ count: keys.length, resolve, reject })
      this.#lastWithGet = group
      for (const key of keys) {
        group.keys.push(key)
        this.#lastOfKey.set(key, group)
      }
    })
  }

  /**
   * Returns a point-in-time view of the state, which the caller must close.
   * @param scan - see `LevelStore.view`
   * @throws LevelError, only as a rejection
   */
  view(scan?: Direction): MergedView | Promise<MergedView> {
    if (this.#link.consistency !== 'local') {
      const group = this.#group()
      this.#lastWithView = group
      return new Promise((resolve, reject) => group.views.push({ scan, resolve, reject }))
    }
    try {
      return this.#link.store.clientView(scan)
    } catch (error) {
      return Promise.reject(error)
    }
  }

  /**
   * Returns the latest pending read whose result `writes` could change if they were sent now; null if there is none.
   */
  thatWouldSee(writes: readonly Pair[]): PendingRead | null {
    if (this.#pending.size === 0) return null
    let last = this.#lastWithView
    for (const [key] of writes) {
      const group = this.#lastOfKey.get(key)
      if (group !== undefined && group.number > (last?.number ?? -1)) last = group
    }
    return last
  }

  /** Resolves once every `getMany` so far has settled. */
  async idle(): Promise<void> {
    await this.#lastWithGet?.done
    await Promise.all(this.#running)
  }

  #group(): ReadGroup {
    if (this.#gathering !== null) return this.#gathering
    const group = new ReadGroup((this.#pending.last?.number ?? -1) + 1)
    this.#gathering = group
    this.#pending.push(group)
    void Promise.resolve().then(() => this.#serve(group))
    return group
  }

  async #serve(group: ReadGroup): Promise<void> {
    // Close the group to new reads. A later read needs its own barrier, or it could miss a write that was acknowledged
    // after this barrier was requested.
    this.#gathering = null
    try {
      await this.#link.barrier()
      for (const waiter of group.views) this.#pin(waiter)
      if (group.gets.length > 0) await this.#get(group)
    } catch (error) {
      for (const { reject } of [...group.views, ...group.gets]) reject(error)
    }
    group.isServed = true
    while (this.#pending.first?.isServed === true) this.#end(this.#pending.shift() as ReadGroup)
  }

  #end(group: ReadGroup): void {
    for (const key of group.keys) if (this.#lastOfKey.get(key) === group) this.#lastOfKey.delete(key)
    if (this.#lastWithView === group) this.#lastWithView = null
    if (this.#lastWithGet === group) this.#lastWithGet = null
    group.isPending = false
    group.resolve()
  }

  #pin({ scan, resolve, reject }: ViewWaiter): void {
    try {
      resolve(this.#link.store.clientView(scan))
    } catch (error) {
      reject(error)
    }
  }

  /**
   * Resolves once the LevelDB read of the group's keys has started. Groups whose barriers pass together share one
   * LevelDB call, because an extra call costs more than an extra key.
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
