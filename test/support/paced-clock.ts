// A clock for nodes that share the test's event loop. It keeps up with real time on an idle machine, and slows down
// with the event loop on a busy one, so that a stalled process neither starts an election nor misses a deadline. It
// doesn't wait for a disk or another process: tests with those need long timeouts instead.
import type { Clock } from 'helios-raft'

/** A round trip takes a few iterations of the event loop, so this keeps it well below any election timeout. */
const STEP_MS = 5

interface PendingTimer {
  readonly atMs: number
  readonly fire: () => void
}

/** Advances by one step per tick of a real interval. Missed ticks are not made up for. */
export class PacedClock implements Clock {
  readonly #epochMs = Date.now()
  readonly #timers = new Set<PendingTimer>()
  #nowMs = 0
  /** Runs only while a timer is pending, so the clock needs no cleanup. */
  #interval: NodeJS.Timeout | undefined

  now(): number {
    return this.#nowMs
  }

  wallTime(): number {
    return this.#epochMs + this.#nowMs
  }

  schedule(atMs: number, fire: () => void): { cancel(): void } {
    if (atMs <= this.#nowMs) {
      const immediate = setImmediate(fire)
      return { cancel: () => clearImmediate(immediate) }
    }
    const timer = { atMs, fire }
    this.#timers.add(timer)
    this.#interval ??= setInterval(() => this.#step(), STEP_MS)
    return { cancel: () => void this.#timers.delete(timer) }
  }

  #step(): void {
    this.#nowMs += STEP_MS
    const due = [...this.#timers].filter(({ atMs }) => atMs <= this.#nowMs).sort((one, other) => one.atMs - other.atMs)
    // An earlier timer may cancel a later one.
    for (const timer of due) if (this.#timers.delete(timer)) timer.fire()
    if (this.#timers.size > 0) return
    clearInterval(this.#interval)
    this.#interval = undefined
  }
}
