// The clock of one simulated process, with its own origin, rate and wall time, all driven by the timeline. Timers pass
// through the process gate, so they never fire in a dead process and fire late in a paused one.
import type { Clock, Timer } from '../../interfaces/clock.js'
import type { ProcessGate } from './process-gate.js'
import type { Timeline } from './timeline.js'

/** Wall time of a process without skew at the start of a simulation, in ms since the Unix epoch. */
export const SIMULATION_EPOCH_MS = 1_700_000_000_000

/** Minimum delay before a timer that woke too early rechecks its clock, in ms. */
const SHORTEST_WAIT_MS = 0.001

interface VirtualClockOptions {
  readonly timeline: Timeline
  readonly gate: ProcessGate
  /** Value of `now()` when the process starts. A monotonic clock starts at an arbitrary value. */
  readonly startsAtMs: number
  /** Clock rate, in local ms per simulated ms. */
  readonly rate: number
  /** Wall clock skew, in ms. */
  readonly skewMs: number
}

/** The monotonic clock and wall clock of one simulated process, from its start until it crashes or stops. */
export class VirtualClock implements Clock {
  readonly #options: VirtualClockOptions
  /**
   * Reference point for computing the time: the simulated time of the last rate change, the monotonic and wall clock
   * readings at that moment, and the rate that both clocks share.
   */
  #anchor: { readonly globalMs: number; readonly localMs: number; readonly wallMs: number; readonly rate: number }

  /** A rescheduling callback for each pending timer. */
  readonly #waiting = new Set<() => void>()

  constructor(options: VirtualClockOptions) {
    this.#options = options
    const { timeline, startsAtMs: localMs, rate, skewMs } = options
    this.#anchor = { globalMs: timeline.nowMs, localMs, wallMs: SIMULATION_EPOCH_MS + timeline.nowMs + skewMs, rate }
  }

  now(): number {
    const { globalMs, localMs, rate } = this.#anchor
    return localMs + (this.#options.timeline.nowMs - globalMs) * rate
  }

  wallTime(): number {
    return Math.floor(this.#wallMs())
  }

  /** Changes the clock rate from now on, and reschedules all pending timers. */
  setRate(rate: number): void {
    this.#setAnchor({ localMs: this.now(), rate })
  }

  /** Steps the wall clock forward or backward. */
  jumpWall(ms: number): void {
    this.#anchor = { ...this.#anchor, wallMs: this.#anchor.wallMs + ms }
  }

  /**
   * Sets the monotonic clock back as if the machine had been suspended for the last `ms` of simulated time. The wall
   * clock is unaffected.
   */
  wasSuspended(ms: number): void {
    const { rate } = this.#anchor
    this.#setAnchor({ localMs: this.now() - ms * rate, rate })
  }

  schedule(atMs: number, fire: () => void): Timer {
    const { timeline, gate } = this.#options
    const local = (): number => this.now()
    const due = (): number => this.#dueMs(atMs)
    const waiting = this.#waiting
    let scheduled = timeline.schedule(due(), attempt)
    let isCancelled = false
    function retime(): void {
      scheduled.cancel()
      scheduled = timeline.schedule(due(), attempt)
    }
    function attempt(): void {
      // Rounding errors may trigger this callback just before the deadline. Reschedule it then, because a timer must
      // never fire early.
      if (local() < atMs) {
        scheduled = timeline.schedule(Math.max(due(), timeline.nowMs + SHORTEST_WAIT_MS), attempt)
        return
      }
      waiting.delete(retime)
      gate.enter('timer', run)
    }
    function run(): void {
      if (!isCancelled) fire()
    }
    waiting.add(retime)
    return {
      cancel(): void {
        isCancelled = true
        waiting.delete(retime)
        scheduled.cancel()
      },
    }
  }

  #wallMs(): number {
    const { globalMs, wallMs, rate } = this.#anchor
    return wallMs + (this.#options.timeline.nowMs - globalMs) * rate
  }

  #setAnchor({ localMs, rate }: { readonly localMs: number; readonly rate: number }): void {
    this.#anchor = { globalMs: this.#options.timeline.nowMs, localMs, wallMs: this.#wallMs(), rate }
    for (const retime of [...this.#waiting]) retime()
  }

  /**
   * Converts a deadline on this clock to simulated time. A deadline that has passed maps to exactly the current time,
   * so that rounding can't delay the timer behind other events.
   */
  #dueMs(atMs: number): number {
    const { globalMs, localMs, rate } = this.#anchor
    return atMs <= this.now() ? this.#options.timeline.nowMs : globalMs + (atMs - localMs) / rate
  }
}
