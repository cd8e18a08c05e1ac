// Serves the reads of one database. Those that are made together share a read barrier and one call of LevelDB.
// abstract-level promises that a read doesn't see a later write of the same object, even one that isn't awaited. A read
// can be served only after its barrier, so such a write waits for that: one round trip, however slowly the result is used.
import { Queue } from '../../node/platform/queue.js'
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

class ReadGroup implements PendingRead {
  /** Rises along the queue. */
  readonly number: number
  readonly done: Promise<void>
  readonly keys: string[] = []
  readonly gets: (Waiter<Values> & { readonly count: number })[] = []
  readonly views: Waiter<View>[] = []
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
  /** They end in order, so a write waits only for the last one that concerns it, however many an outage has piled up. */
  readonly #pending = new Queue<ReadGroup>()
  readonly #lastOfKey = new Map<string, ReadGroup>()
  #lastWithView: ReadGroup | null = null
  #lastWithGet: ReadGroup | null = null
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
      this.#lastWithGet = group
      for (const key of keys) {
        group.keys.push(key)
        this.#lastOfKey.set(key, group)
      }
    })
  }

  /** Pins the state. The caller closes the view. @throws LevelError, only as a rejection */
  view(): View | Promise<View> {
    if (this.#link.consistency !== 'local') {
      const group = this.#group()
      this.#lastWithView = group
      return new Promise((resolve, reject) => group.views.push({ resolve, reject }))
    }
    try {
      return this.#link.store.clientView()
    } catch (error) {
      return Promise.reject(error)
    }
  }

  /** Returns the last of the reads that would see these writes if they were sent now. */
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
    // A later read needs a barrier of its own, or it could miss a write that was acknowledged in between.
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
