// Serves the reads of one database. Concurrent reads share one LevelDB call, and one wait for the local state to be
// recent enough (the read barrier). abstract-level promises that a read doesn't return the result of a later write made
// through the same database object, even if the read isn't awaited. Such a write therefore waits until the read has
// passed its barrier, which takes one round trip.
import { rejectWithCallerStack } from '../../base/caller-stack.js'
import type { ReadConsistency } from '../../node/options/call-options.js'
import { Queue } from '../../base/queue.js'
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

interface GetWaiter extends Waiter<Values> {
  readonly keys: readonly string[]
  readonly keysOnly: boolean
}

interface ViewWaiter extends Waiter<MergedView> {
  readonly open: () => MergedView
}

class ReadGroup implements PendingRead {
  /** The group's position in the queue; later groups have higher numbers. */
  readonly number: number
  readonly done: Promise<void>
  readonly gets: GetWaiter[] = []
  readonly views: ViewWaiter[] = []
  /** Set if a read needs a linearizable barrier, whatever the database's consistency level. */
  isLinearizable = false
  isServed = false
  isPending = true
  readonly resolve: () => void

  constructor(number: number) {
    this.number = number
    const { promise, resolve } = Promise.withResolvers<void>()
    this.done = promise
    this.resolve = resolve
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
  /** The last result of `sharedView`. The reference is weak, because even a released view keeps its write buffers. */
  #shared: WeakRef<MergedView> | null = null

  constructor(link: Link) {
    this.#link = link
  }

  /**
   * Reads the keys at the database's consistency level.
   * @param keysOnly - see `MergedView.getMany`
   * @throws LevelError
   */
  getMany(keys: readonly string[], keysOnly: boolean): Promise<Values> {
    if (this.#link.consistency === 'local') return this.#link.store.getMany(keys, keysOnly)
    const group = this.#group()
    return new Promise((resolve, reject) => {
      group.gets.push({ keys, keysOnly, resolve, reject })
      this.#lastWithGet = group
      for (const key of keys) this.#lastOfKey.set(key, group)
    })
  }

  /**
   * Returns a point-in-time view of the state, which the caller must close.
   * @param scan - see `LevelStore.view`
   * @throws LevelError, only as a rejection
   */
  view(scan?: Direction, consistency: ReadConsistency = this.#link.consistency): MergedView | Promise<MergedView> {
    return this.#afterBarrier(consistency, () => this.#link.store.clientView(scan))
  }

  /**
   * Like `view`, for reading single keys. Callers that see the same state share a view, so that any number of
   * concurrent transactions stays within the limit on open views.
   */
  sharedView(): MergedView | Promise<MergedView> {
    const { consistency, store } = this.#link
    return this.#afterBarrier(consistency, () => {
      const last = this.#shared?.deref()
      // Each write, restore and restart replaces the `summary` object, and the expiry of keys replaces `header`.
      if (last?.summary === store.summary && last.header === store.catalog.header && last.retain()) return last
      const view = store.clientView()
      this.#shared = new WeakRef(view)
      return view
    })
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

  #afterBarrier(consistency: ReadConsistency, open: () => MergedView): MergedView | Promise<MergedView> {
    if (consistency !== 'local') {
      const group = this.#group()
      if (consistency === 'linearizable') group.isLinearizable = true
      this.#lastWithView = group
      return new Promise((resolve, reject) => group.views.push({ open, resolve, reject }))
    }
    try {
      return open()
    } catch (error) {
      return Promise.reject(error)
    }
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
      await this.#link.barrier(group.isLinearizable ? 'linearizable' : undefined)
      for (const waiter of group.views) this.#pin(waiter)
      if (group.gets.length > 0) await this.#get(group)
    } catch (error) {
      for (const waiter of [...group.views, ...group.gets]) rejectWithCallerStack(waiter, error)
    }
    group.isServed = true
    while (this.#pending.first?.isServed === true) this.#end(this.#pending.shift() as ReadGroup)
  }

  #end(group: ReadGroup): void {
    for (const { keys } of group.gets) {
      for (const key of keys) if (this.#lastOfKey.get(key) === group) this.#lastOfKey.delete(key)
    }
    if (this.#lastWithView === group) this.#lastWithView = null
    if (this.#lastWithGet === group) this.#lastWithGet = null
    group.isPending = false
    group.resolve()
  }

  #pin({ open, resolve, reject }: ViewWaiter): void {
    try {
      resolve(open())
    } catch (error) {
      reject(error)
    }
  }

  /**
   * Resolves once the LevelDB read of the group's keys has started. Groups whose barriers pass together share one
   * LevelDB call, because an extra call costs more than an extra key.
   */
  #get(group: ReadGroup): Promise<void> {
    if (this.#passed.push(group) === 1) this.#begun = Promise.resolve().then(() => this.#readPassed())
    return this.#begun
  }

  #readPassed(): void {
    const values: GetWaiter[] = []
    const keysOnly: GetWaiter[] = []
    for (const { gets } of this.#passed.splice(0)) for (const get of gets) (get.keysOnly ? keysOnly : values).push(get)
    if (values.length > 0) this.#read(values, false)
    if (keysOnly.length > 0) this.#read(keysOnly, true)
  }

  #read(gets: readonly GetWaiter[], keysOnly: boolean): void {
    const wanted: string[] = []
    for (const { keys } of gets) for (const key of keys) wanted.push(key)
    const running = this.#link.store.getMany(wanted, keysOnly).then(
      (values) => {
        this.#running.delete(running)
        let at = 0
        for (const { keys, resolve } of gets) resolve(values.slice(at, (at += keys.length)))
      },
      (error: unknown) => {
        this.#running.delete(running)
        for (const get of gets) rejectWithCallerStack(get, error)
      },
    )
    this.#running.add(running)
  }
}
