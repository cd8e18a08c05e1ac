// Divides a long loop into slices, between which the event loop runs.
import type { Clock } from '../../interfaces/clock.js'
import { turnScheduler } from './system-clock.js'

/** How long one slice of work may block the event loop, in ms. */
export const SLICE_MS = 8
/**
 * The clock is read only once per this many loop iterations, because reading it costs more than a typical iteration.
 */
const ITERATIONS_PER_READ = 16

/** Lets a long loop yield to the event loop. Call `if (slices.isOver()) await slices.next()` in each iteration. */
export class TimeSlices {
  readonly #clock: Clock
  #endsAt: number
  #iterations = 0

  constructor(clock: Clock) {
    this.#clock = clock
    this.#endsAt = clock.now() + SLICE_MS
  }

  isOver(): boolean {
    return ++this.#iterations % ITERATIONS_PER_READ === 0 && this.#clock.now() >= this.#endsAt
  }

  async next(): Promise<void> {
    await new Promise<void>((resolve) => turnScheduler(this.#clock)(resolve))
    this.#endsAt = this.#clock.now() + SLICE_MS
  }
}
