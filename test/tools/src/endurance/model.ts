// What the database must contain. Each writer owns its keys, and writes numbered batches, one after the other. A batch
// also sets the writer's counter, so the counters in a view of the database determine every other key in that view.
import type { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import { counterKey, describeVersion, itemKey, MEAN_ITEM_BYTES, MISSING, queueKey, type Versioned } from './values.js'

const WRITER_COUNT = 4
/** One in this many changes of an item deletes it. As many are missing after loading, so the state keeps its size. */
const DELETE_EVERY = 10
/** Sizes and deletions are random. This margin keeps the state above the size that was asked for. */
const SIZE_MARGIN = 1.02
/** Each batch appends this many entries to its writer's queue, and deletes as many from the head. */
const QUEUE_STEP = 16
const QUEUE_LENGTH = 32 * QUEUE_STEP

interface ItemChange {
  readonly item: number
  readonly isDeletion: boolean
}

export class WriterModel {
  readonly id: number
  readonly itemCount: number
  /** The number of the last batch that is known to be applied. */
  acknowledged = 0
  readonly #random: SimulationRandom
  readonly #batches: (readonly ItemChange[])[] = []
  /** The version of each item after the last acknowledged batch. */
  readonly #versions: Uint32Array
  #loadedCount = 0

  constructor({ id, itemCount }: { readonly id: number; readonly itemCount: number }, random: SimulationRandom) {
    this.id = id
    this.itemCount = itemCount
    this.#random = random
    this.#versions = new Uint32Array(itemCount)
  }

  /** The number of the last batch that may be applied. */
  get issued(): number {
    return this.#batches.length
  }

  get isLoaded(): boolean {
    return this.#loadedCount === this.itemCount
  }

  /** The first entry of the queue, after the last acknowledged batch. */
  get queueHead(): Versioned {
    return this.#queueEntry(Math.max(0, this.acknowledged * QUEUE_STEP - QUEUE_LENGTH))
  }

  /** Returns the writes of the next batch. It loads the next items or, once all are loaded, changes random ones. */
  issue(changeCount: number): Versioned[] {
    const changes = this.isLoaded ? this.#randomChanges(changeCount) : this.#loadingChanges(changeCount)
    const number = this.#batches.push(changes)
    const writes = changes.map(
      ({ item, isDeletion }): Versioned => [itemKey(this.id, item), isDeletion ? MISSING : number],
    )
    for (let position = (number - 1) * QUEUE_STEP; position < number * QUEUE_STEP; position++) {
      writes.push(this.#queueEntry(position))
      if (position >= QUEUE_LENGTH) writes.push([queueKey(this.id, position - QUEUE_LENGTH), MISSING])
    }
    return [...writes, [counterKey(this.id), number]]
  }

  /** Records that the issued batch is applied. */
  acknowledge(): void {
    this.acknowledged = this.issued
    this.#applyTo(this.#versions, this.acknowledged)
  }

  /** Returns an item as of the last acknowledged batch. */
  item(item: number): Versioned {
    return [itemKey(this.id, item), this.#versions[item] as number]
  }

  /** Yields the items that exist after batch `last`, in key order. */
  *itemsAfter(last: number): Generator<Versioned> {
    const versions = new Uint32Array(this.itemCount)
    for (let number = 1; number <= last; number++) this.#applyTo(versions, number)
    for (const [item, version] of versions.entries()) if (version !== MISSING) yield [itemKey(this.id, item), version]
  }

  /** Yields the queue as it is after batch `last`. */
  *queueAfter(last: number): Generator<Versioned> {
    const end = last * QUEUE_STEP
    for (let position = Math.max(0, end - QUEUE_LENGTH); position < end; position++) yield this.#queueEntry(position)
  }

  #queueEntry(position: number): Versioned {
    return [queueKey(this.id, position), Math.floor(position / QUEUE_STEP) + 1]
  }

  #applyTo(versions: Uint32Array, number: number): void {
    for (const { item, isDeletion } of this.#batches[number - 1] ?? []) versions[item] = isDeletion ? MISSING : number
  }

  #loadingChanges(count: number): ItemChange[] {
    const first = this.#loadedCount
    this.#loadedCount = Math.min(first + count, this.itemCount)
    const items = Array.from({ length: this.#loadedCount - first }, (_, at) => first + at)
    return items.filter((item) => item % DELETE_EVERY !== 0).map((item) => ({ item, isDeletion: false }))
  }

  #randomChanges(count: number): ItemChange[] {
    return Array.from({ length: count }, () => ({
      item: this.#random.integer(0, this.itemCount - 1),
      isDeletion: this.#random.chance(1 / DELETE_EVERY),
    }))
  }
}

/** Returns the writers of a state with at least `stateBytes` of values. */
export function createWriters(stateBytes: number, random: SimulationRandom): WriterModel[] {
  const presentCount = (SIZE_MARGIN * stateBytes) / MEAN_ITEM_BYTES
  const itemCount = Math.ceil(presentCount / (1 - 1 / DELETE_EVERY) / WRITER_COUNT)
  return Array.from(
    { length: WRITER_COUNT },
    (_, id) => new WriterModel({ id, itemCount }, random.fork(`writer ${id}`)),
  )
}

/** Checks that a scan of the whole database shows one point in time. Create it just before the view is requested. */
export class ViewChecker {
  readonly #name: string
  readonly #writers: readonly WriterModel[]
  readonly #oldest: readonly number[]
  #newest: readonly number[] | null = null
  #expected: Iterator<Versioned, undefined> | null = null

  /** @param name - what is scanned, for error messages */
  constructor(name: string, writers: readonly WriterModel[]) {
    this.#name = name
    this.#writers = writers
    this.#oldest = writers.map(({ acknowledged }) => acknowledged)
  }

  /** Records that the view exists, so that it must not show any batch that is issued later. */
  opened(): void {
    this.#newest ??= this.#writers.map(({ issued }) => issued)
  }

  /** Checks the next entries. The first page must hold all counters, and an empty page ends the scan. */
  check(page: readonly Versioned[]): void {
    this.opened()
    this.#expected ??= entriesAfter(this.#writers, this.#countersIn(page))
    for (const found of page) checkEntry(this.#name, { found, expected: this.#expected.next().value })
    if (page.length === 0) checkEntry(this.#name, { found: undefined, expected: this.#expected.next().value })
  }

  #countersIn(page: readonly Versioned[]): number[] {
    const versions = new Map(page)
    return this.#writers.map(({ id }) => {
      const counter = versions.get(counterKey(id)) ?? MISSING
      const oldest = this.#oldest[id] as number
      const newest = this.#newest?.[id] as number
      if (counter >= oldest && counter <= newest) return counter
      const found = `${describeVersion(counter)} for '${counterKey(id)}'`
      throw new Error(`${this.#name} has ${found}, but was opened between batches ${oldest} and ${newest}`)
    })
  }
}

/** @throws Error if the entries differ. An undefined entry is the end of a range. */
export function checkEntry(
  name: string,
  { found, expected }: { readonly found: Versioned | undefined; readonly expected: Versioned | undefined },
): void {
  if (found?.[0] === expected?.[0] && found?.[1] === expected?.[1]) return
  const describe = (entry: Versioned | undefined): string =>
    entry === undefined ? 'no further key' : `'${entry[0]}' with ${describeVersion(entry[1])}`
  throw new Error(`${name} has ${describe(found)}, instead of ${describe(expected)}`)
}

function* entriesAfter(writers: readonly WriterModel[], counters: readonly number[]): Generator<Versioned, undefined> {
  for (const { id } of writers) yield [counterKey(id), counters[id] as number]
  for (const writer of writers) yield* writer.itemsAfter(counters[writer.id] as number)
  for (const writer of writers) yield* writer.queueAfter(counters[writer.id] as number)
}
