// Tracks how long this process may hold anything. When the lease expires, it aborts everything held without needing a
// message: a process that is cut off or was suspended receives nothing. Timers don't fire while a process is busy, so a
// signal also reads the clock when it is checked.
import { RaftError } from '../../errors.js'
import type { Clock, Timer } from '../../interfaces/clock.js'

/** Number of checks per lease. A machine that slept doesn't wake a timer on time. */
const LOOKS = 32

type Abort = (reason: RaftError) => void

export class Lease {
  readonly #clock: Clock
  readonly #leaseMs: number
  readonly #held = new Set<Abort>()
  #until = Number.NEGATIVE_INFINITY
  #timer: Timer | null = null
  /** The reason while everything is being aborted: a listener of one signal may check another. */
  #ending: RaftError | null = null

  constructor(clock: Clock, leaseMs: number) {
    this.#clock = clock
    this.#leaseMs = leaseMs
  }

  get isValid(): boolean {
    return this.#clock.now() < this.#until
  }

  extend(beginsAt: number): void {
    this.#until = Math.max(this.#until, beginsAt + this.#leaseMs)
  }

  /** Aborts all that is held. */
  end(reason: RaftError): void {
    this.#until = Number.NEGATIVE_INFINITY
    this.#timer?.cancel()
    this.#timer = null
    this.#ending = reason
    for (const abort of this.#held) {
      this.#held.delete(abort)
      abort(reason)
    }
    this.#ending = null
  }

  /**
   * Makes the signal of a `Held`: abort it in `hold`. Its `aborted`, `reason` and `throwIfAborted` end a lease that is over before they answer.
   * @param look - called then, too, until the signal aborts: for what has an end of its own
   */
  controller(look?: () => void): AbortController {
    return lookingController(() => {
      this.#endIfOver()
      look?.()
    })
  }

  /** Calls `abort` when the lease is over. Only while it is valid. Returns a function that forgets it. */
  hold(abort: Abort): () => void {
    this.#held.add(abort)
    this.#watch()
    return () => void this.#held.delete(abort)
  }

  #watch(): void {
    if (this.#timer !== null || this.#held.size === 0) return
    const now = this.#clock.now()
    this.#timer = this.#clock.schedule(Math.min(this.#until, now + this.#leaseMs / LOOKS), () => {
      this.#timer = null
      this.#endIfOver()
      this.#watch()
    })
  }

  #endIfOver(): void {
    if (this.#held.size === 0 || this.isValid) return
    const text = 'this process had no answer from the cluster for too long: what it held may be given to others'
    this.end(this.#ending ?? new RaftError('RAFT_TIMEOUT', text))
  }
}

/** The signal is a native one with three extra own properties: `fetch` and others reject imitations. */
function lookingController(look: () => void): AbortController {
  const controller = new AbortController()
  const { signal } = controller
  const inherited: object = Object.getPrototypeOf(signal)
  const read = (name: keyof AbortSignal): unknown => Reflect.get(inherited, name, signal)
  const ask = (name: keyof AbortSignal): unknown => {
    if (read('aborted') === false) look()
    return read(name)
  }
  const throwIfAborted = (): void => {
    if (ask('aborted') === true) throw read('reason')
  }
  Object.defineProperties(signal, {
    aborted: { get: () => ask('aborted'), configurable: true },
    reason: { get: () => ask('reason'), configurable: true },
    throwIfAborted: { value: throwIfAborted, configurable: true, writable: true },
  })
  return controller
}
