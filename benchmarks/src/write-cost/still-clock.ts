// A clock that moves only when told to, and runs the cluster's timers and disk operations in a fixed order. What happens
// in a turn of the event loop therefore doesn't depend on the machine's speed.
import { setImmediate as nextTurn } from 'node:timers/promises'
import type { Clock } from 'helios-raft'

const WALL_START_MS = 1_800_000_000_000
/** No turn is spent waiting for I/O, so a slow machine needs no more of them. */
const MAX_TURNS = 100_000

interface Timer {
  readonly atMs: number
  readonly fire: () => void
  readonly cancel: () => void
}

export class StillClock implements Clock {
  #nowMs = 1_000
  readonly #timers = new Set<Timer>()
  readonly #operations: (() => Promise<void>)[] = []

  now(): number {
    return this.#nowMs
  }

  wallTime(): number {
    return WALL_START_MS + this.#nowMs
  }

  schedule(atMs: number, fire: () => void): Timer {
    const timer: Timer = { atMs, fire, cancel: () => void this.#timers.delete(timer) }
    this.#timers.add(timer)
    return timer
  }

  /** Runs real I/O between two turns, while the cluster is paused, so that it takes no turns and no time. */
  betweenTurns<T>(operation: () => Promise<T>): Promise<T> {
    return new Promise((resolve) => {
      this.#operations.push(async () => {
        const result = operation()
        await Promise.allSettled([result])
        // Messages in flight arrive first, however fast the operation was.
        await nextTurn()
        resolve(result)
      })
    })
  }

  /** Runs the cluster until `work` has settled. Each turn advances the time by `stepMs`. */
  async runUntil<T>(work: Promise<T>, stepMs = 0): Promise<T> {
    let isSettled = false
    const settle = (): void => void (isSettled = true)
    work.then(settle, settle)
    for (let turn = 0; !isSettled; turn++) {
      if (turn === MAX_TURNS) throw new Error(`the cluster hasn't finished after ${MAX_TURNS} turns of ${stepMs} ms`)
      for (const timer of [...this.#timers]) if (timer.atMs <= this.#nowMs && this.#timers.delete(timer)) timer.fire()
      await nextTurn()
      while (this.#operations.length > 0) await this.#operations.shift()?.()
      this.#nowMs += stepMs
    }
    return work
  }

  /** Runs the cluster for `durationMs` of this clock's time. */
  runFor(durationMs: number): Promise<void> {
    return this.runUntil(new Promise((resolve) => this.schedule(this.#nowMs + durationMs, resolve)), 1)
  }
}
