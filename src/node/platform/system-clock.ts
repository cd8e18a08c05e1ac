// The clocks and timers of the platform. This is the only file of a node that uses them (H106): all others are given a Clock, so
// that a test or a simulator can control time.
import type { Clock, Timer } from '../../interfaces/clock.js'
import { buildWide } from '../../base/process-wide.js'
import { after, immediately, monotonicNow } from '../../base/timers.js'
import { linuxUptime, wakingClock } from './waking-clock.js'

/** Maximum delay of setTimeout. A longer one would fire immediately (H107). */
export const MAX_DELAY_MS: number = 2 ** 31 - 1

const wallTime = (): number => Date.now()
const now = wakingClock({ now: monotonicNow, wallTime, uptime: linuxUptime })

/**
 * `performance.now` plus the time that the machine slept, `Date.now` and `setTimeout`. A timer keeps the process alive until it fires or is
 * cancelled.
 */
export const systemClock: Clock = Object.freeze({
  now,
  wallTime,
  schedule(atMs: number, fire: () => void): Timer {
    return new SystemTimer(atMs, fire)
  },
})

/** The `systemClock` of each copy of the library, because an adapter may get another copy's with its node. */
export const systemClocks: WeakSet<Clock> = buildWide('system-clocks', () => new WeakSet<Clock>()).add(systemClock)

const AWAKE_CLOCK = { now: monotonicNow }

/** Returns a cheaper `now` for measuring a time slice, which needn't count the time that the machine slept. */
export function sliceClockOf(clock: Clock): Pick<Clock, 'now'> {
  return clock === systemClock ? AWAKE_CLOCK : clock
}

/** Waits in steps that are short enough for setTimeout, and waits again if it fired a fraction of a millisecond too early. */
class SystemTimer {
  readonly #atMs: number
  readonly #fire: () => void
  #cancel: () => void

  constructor(atMs: number, fire: () => void) {
    this.#atMs = atMs
    this.#fire = fire
    this.#cancel = this.#wait()
  }

  cancel(): void {
    this.#cancel()
  }

  #wait(): () => void {
    const delayMs = Math.min(Math.max(0, Math.ceil(this.#atMs - now())), MAX_DELAY_MS)
    const look = (): void => {
      if (now() >= this.#atMs) this.#fire()
      else this.#cancel = this.#wait()
    }
    return after(delayMs, look, true)
  }
}

/**
 * Returns the function with which a node schedules its next turn. With the system clock, the turn runs after the
 * current event loop iteration's I/O, so that everything that arrived together forms one batch. With any other clock it
 * uses `schedule(now)`, so that the clock's owner controls the order of all turns.
 */
export function turnScheduler(clock: Clock): (turn: () => void) => void {
  if (!systemClocks.has(clock)) return (turn) => void clock.schedule(clock.now(), turn)
  return immediately ?? messageChannelScheduler()
}

/**
 * Waits for a turn during a restore. Either clock ends the wait: a test may not advance its own until `start` resolves,
 * or may skip to the next timer whenever none is due.
 */
export function nextTurnOfEitherClock(clock: Clock): Promise<void> {
  return new Promise((resolve) => {
    for (const each of [systemClock, clock]) turnScheduler(each)(resolve)
  })
}

/** A clock counts as stopped once it has shown the same time for this many turns of the event loop: a few ms. */
const STOPPED_CLOCK_TURNS = 2_000

/**
 * Waits for work that a node can do without, but not if a test has stopped its clock: the node then gets no turns, and
 * no deadline passes. `work` must not reject.
 */
export function whileClockRuns(clock: Clock, work: Promise<void>): Promise<void> {
  if (systemClocks.has(clock)) return work
  const scheduleTurn = turnScheduler(systemClock)
  return new Promise((resolve) => {
    let lastSeen = clock.now()
    let turnsLeft = STOPPED_CLOCK_TURNS
    let isDone = false
    const check = (): void => {
      turnsLeft = clock.now() === lastSeen ? turnsLeft - 1 : STOPPED_CLOCK_TURNS
      lastSeen = clock.now()
      if (turnsLeft === 0) resolve()
      else if (!isDone) scheduleTurn(check)
    }
    scheduleTurn(check)
    void work.then(() => {
      isDone = true
      resolve()
    })
  })
}

/** Browsers have no setImmediate and delay nested timeouts: a message to oneself is their shortest macrotask. */
function messageChannelScheduler(): (turn: () => void) => void {
  const { port1, port2 } = new MessageChannel()
  const turns: (() => void)[] = []
  port1.addEventListener('message', () => turns.shift()?.())
  port1.start()
  return (turn) => {
    turns.push(turn)
    port2.postMessage(null)
  }
}
