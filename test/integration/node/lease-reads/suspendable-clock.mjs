// A clock that simulates machine suspension: time spent under SIGSTOP advances the wall clock but not the monotonic
// clock. Otherwise it behaves like the platform clock.

/** A longer gap between clock reads counts as a suspension, in ms. A running process reads the clock far more often. */
const SUSPENDED_MS = 60
const LOOK_MS = 5

export class SuspendableClock {
  /** Total length of all gaps longer than SUSPENDED_MS. */
  sleptMs = 0
  #seenAt = performance.now()

  constructor() {
    setInterval(() => this.now(), LOOK_MS).unref()
  }

  now = () => {
    const at = performance.now()
    const passedMs = at - this.#seenAt
    this.#seenAt = at
    if (passedMs > SUSPENDED_MS) this.sleptMs += passedMs
    return at - this.sleptMs
  }

  wallTime = () => Date.now()

  schedule = (atMs, fire) => {
    let timeout
    const wait = () => {
      timeout = setTimeout(
        () => {
          if (this.now() >= atMs) fire()
          else wait()
        },
        Math.max(0, Math.ceil(atMs - this.now())),
      )
    }
    wait()
    return { cancel: () => clearTimeout(timeout) }
  }
}
