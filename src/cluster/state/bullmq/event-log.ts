// The recent events of the BullMQ queues. Each node derives them, with identical numbers, while applying entries. They
// aren't in snapshots, so no replicated state may depend on them.
import { HEAP, heapOfText } from './heap.js'

/** Maximum heap size of the events of all queues, in bytes. Beyond it, the oldest are dropped. */
const MAX_SIZE = 33_554_432
/**
 * The event log's maximum size scales down with the memory limit, but not below this size, which fits a few of the
 * largest job results.
 */
const MIN_SIZE = 4_194_304
const MEMORY_SHARE = 1 / 16

/** Returns the most bytes that BullMQ events are charged against the memory limit `memoryBytes`. */
export function eventBudgetOf(memoryBytes: number): number {
  return Math.min(MAX_SIZE, Math.floor(memoryBytes * MEMORY_SHARE))
}

export interface BullEvent {
  readonly queue: string
  readonly number: number
  /** The event's fields, as a flat list of alternating names and values. */
  readonly fields: readonly string[]
  /** The estimated heap size, in bytes. */
  readonly heap: number
}

export class EventLog {
  readonly #all = new Fifo()
  readonly #byQueue = new Map<string, Fifo>()
  #size = 0
  #maxSize = MAX_SIZE

  resize(budget: number): void {
    this.#maxSize = Math.max(MIN_SIZE, budget)
    while (this.#size > this.#maxSize) this.#evictOldest()
  }

  /** @param keep - the maximum number of events to keep for the event's queue */
  add(event: BullEvent, keep: number): void {
    let own = this.#byQueue.get(event.queue)
    if (own === undefined) this.#byQueue.set(event.queue, (own = new Fifo()))
    own.push(event)
    this.#all.push(event)
    this.#size += event.heap
    if (own.size > keep) this.trim(event.queue, keep)
    while (this.#size > this.#maxSize) this.#evictOldest()
  }

  count(queue: string): number {
    return this.#byQueue.get(queue)?.size ?? 0
  }

  trim(queue: string, keep: number): void {
    const own = this.#byQueue.get(queue)
    if (keep === 0) this.#byQueue.delete(queue)
    else while (own !== undefined && own.size > keep) own.shift()
  }

  /** Returns up to `count` of the queue's events that follow the sequence number `number`. */
  after(queue: string, number: number, count: number): readonly BullEvent[] {
    return this.#byQueue.get(queue)?.after(number, count) ?? []
  }

  #evictOldest(): void {
    const event = this.#all.shift()
    this.#size -= event.heap
    const own = this.#byQueue.get(event.queue)
    if (own?.first === event) this.trim(event.queue, own.size - 1)
  }
}

export function eventOf(queue: string, number: number, fields: readonly string[]): BullEvent {
  let heap: number = HEAP.event
  for (const text of fields) heap += heapOfText(text)
  return { queue, number, fields, heap }
}

/** A FIFO queue with a head index, because `shift` on a long array copies the whole array. */
class Fifo {
  #events: (BullEvent | undefined)[] = []
  #first = 0

  get size(): number {
    return this.#events.length - this.#first
  }

  get first(): BullEvent | undefined {
    return this.#events[this.#first]
  }

  push(event: BullEvent): void {
    this.#events.push(event)
  }

  /** Removes the first event. The queue must not be empty. */
  shift(): BullEvent {
    const event = this.first as BullEvent
    this.#events[this.#first++] = undefined
    if (this.#first > this.size) {
      this.#events = this.#events.slice(this.#first)
      this.#first = 0
    }
    return event
  }

  after(number: number, count: number): readonly BullEvent[] {
    let low = this.#first
    let high = this.#events.length
    while (low < high) {
      const middle = (low + high) >> 1
      if ((this.#events[middle] as BullEvent).number <= number) low = middle + 1
      else high = middle
    }
    return this.#events.slice(low, low + count) as BullEvent[]
  }
}
