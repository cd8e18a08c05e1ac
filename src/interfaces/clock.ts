// The clock abstraction, which lets tests and the simulator control a node's time.

/** The handle that `schedule` returns. */
export interface Timer {
  /** Cancels the timer. Safe to call after it has fired, and more than once. */
  cancel(): void
}

/** A node's source of time. */
export interface Clock {
  /** Returns monotonic time in ms, possibly fractional. Unaffected by changes to the wall clock. */
  now(): number
  /** Returns wall clock time, in ms since 1970. */
  wallTime(): number
  /** Calls `fire` once, when `now()` has reached `atMs`. Never calls it early or synchronously. */
  schedule(atMs: number, fire: () => void): Timer
}
