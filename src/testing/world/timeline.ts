// Virtual time: a heap of events, ordered by time and sequence number. It drives everything in a simulation, and is
// independent of the system clock. Between two events, all ready promise callbacks run to completion.

/** Maximum number of pending events. Exceeding it indicates a leak in the simulation. */
export const MAX_SCHEDULED = 1_000_000

/** A scheduled event. */
interface Scheduled {
  readonly atMs: number
  readonly sequence: number
  fire: (() => void) | null
  cancel(): void
}

/** Orders all events by time, and events with the same time in scheduling order. */
export class Timeline {
  #nowMs = 0
  #sequence = 0
  readonly #heap: Scheduled[] = []

  /** Time since the start of the simulation, in fractional ms. */
  get nowMs(): number {
    return this.#nowMs
  }

  /** Time of the next event; Infinity if none is pending. */
  get nextAtMs(): number {
    this.#dropCancelled()
    return this.#heap[0]?.atMs ?? Number.POSITIVE_INFINITY
  }

  /**
   * Schedules `fire` for `atMs`, or for the current time if that has passed. It never runs synchronously. Infinity
   * means never.
   */
  schedule(atMs: number, fire: () => void): Scheduled {
    if (Number.isNaN(atMs)) throw new RangeError('the time of an event must not be NaN')
    const scheduled: Scheduled = { atMs: Math.max(atMs, this.#nowMs), sequence: this.#sequence++, fire, cancel }
    if (atMs === Number.POSITIVE_INFINITY) return scheduled
    if (this.#heap.length >= MAX_SCHEDULED) throw new RangeError(`more than ${MAX_SCHEDULED} events wait at once`)
    this.#push(scheduled)
    return scheduled
  }

  after(delayMs: number, fire: () => void): Scheduled {
    return this.schedule(this.#nowMs + delayMs, fire)
  }

  /**
   * Runs the next event unless it is due after `limitMs`, and returns whether one ran. If none did, time advances to
   * `limitMs`.
   */
  step(limitMs: number): boolean {
    this.#dropCancelled()
    const next = this.#heap[0]
    if (next === undefined || next.atMs > limitMs) {
      if (limitMs !== Number.POSITIVE_INFINITY) this.#nowMs = Math.max(this.#nowMs, limitMs)
      return false
    }
    this.#pop()
    this.#nowMs = next.atMs
    const { fire } = next
    next.fire = null
    fire?.()
    return true
  }

  #dropCancelled(): void {
    while (this.#heap.length > 0 && this.#heap[0]?.fire === null) this.#pop()
  }

  #push(scheduled: Scheduled): void {
    const heap = this.#heap
    let at = heap.length
    heap.push(scheduled)
    while (at > 0) {
      const parent = (at - 1) >> 1
      const above = heap[parent] as Scheduled
      if (isBefore(above, scheduled)) break
      heap[at] = above
      at = parent
    }
    heap[at] = scheduled
  }

  #pop(): void {
    const heap = this.#heap
    const last = heap.pop()
    if (last === undefined || heap.length === 0) return
    let at = 0
    for (;;) {
      let child = 2 * at + 1
      if (child >= heap.length) break
      if (child + 1 < heap.length && isBefore(heap[child + 1] as Scheduled, heap[child] as Scheduled)) child += 1
      if (isBefore(last, heap[child] as Scheduled)) break
      heap[at] = heap[child] as Scheduled
      at = child
    }
    heap[at] = last
  }
}

/**
 * Number of turns between yields to the real event loop, which let unhandled rejections surface and other tasks run.
 */
const TURNS_PER_YIELD = 128

/**
 * A resolved promise for scheduling microtasks. This is cheaper than queueMicrotask, which creates an async resource
 * for each callback.
 */
const SETTLED = Promise.resolve()

/**
 * Calls `turn` repeatedly until it returns false, draining the microtask queue between calls. A `process.nextTick`
 * requested from a microtask runs once that queue is empty, and is much cheaper than a turn of the event loop.
 */
export function runTurns(turn: () => boolean): Promise<void> {
  return new Promise((resolve, reject) => {
    let turns = 0
    const later = (): void => process.nextTick(next)
    const next = (): void => {
      try {
        if (!turn()) return resolve()
      } catch (error) {
        return reject(error as Error)
      }
      turns += 1
      if (turns % TURNS_PER_YIELD === 0) setImmediate(next)
      else void SETTLED.then(later)
    }
    setImmediate(next)
  })
}

function cancel(this: Scheduled): void {
  this.fire = null
}

function isBefore(one: Scheduled, other: Scheduled): boolean {
  return one.atMs < other.atMs || (one.atMs === other.atMs && one.sequence < other.sequence)
}
