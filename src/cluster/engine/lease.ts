// Tracks how long this process may hold locks, roles and jobs. When the lease expires, everything held is aborted
// locally, because a partitioned or suspended process receives no messages. Timers don't fire while the process is
// busy, so each abort signal also checks the clock when it is read.
import { RaftError } from '../../errors.js'
import type { Clock, Timer } from '../../interfaces/clock.js'

/** Number of expiry checks per lease period. A single timer would fire late after the machine has slept. */
const CHECKS_PER_LEASE = 32

type Abort = (reason: RaftError) => void

export class Lease {
  readonly #clock: Clock
  readonly #leaseMs: number
  readonly #held = new Set<Abort>()
  #until = Number.NEGATIVE_INFINITY
  #timer: Timer | null = null
  /** The abort reason while `end` is running, because a listener on one signal may read another signal. */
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

  /** Ends the lease and aborts everything held under it. */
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
   * Creates the controller for a `Grant`'s signal; abort it from the `hold` callback. Reading `aborted` or `reason`, or
   * calling `throwIfAborted`, first ends the lease if it has expired.
   * @param check - an extra check run on each such read until the signal aborts, for holdings with their own deadline
   */
  controller(check?: () => void): AbortController {
    return checkingController(() => {
      this.#endIfExpired()
      check?.()
    })
  }

  /**
   * Registers `abort` to be called when the lease ends. Call this only while the lease is valid. Returns a function
   * that unregisters it.
   */
  hold(abort: Abort): () => void {
    this.#held.add(abort)
    this.#watch()
    return () => void this.#held.delete(abort)
  }

  #watch(): void {
    if (this.#timer !== null || this.#held.size === 0) return
    const now = this.#clock.now()
    this.#timer = this.#clock.schedule(Math.min(this.#until, now + this.#leaseMs / CHECKS_PER_LEASE), () => {
      this.#timer = null
      this.#endIfExpired()
      this.#watch()
    })
  }

  #endIfExpired(): void {
    if (this.#held.size === 0 || this.isValid) return
    const text =
      'this process had no response from the cluster for too long: its locks, roles and jobs may be reassigned'
    this.end(this.#ending ?? new RaftError('RAFT_TIMEOUT', text))
  }
}

/**
 * Returns a controller whose signal runs a check before it is read. The signal is a native one with three extra own
 * properties, because `fetch` and other APIs reject imitations.
 */
function checkingController(check: () => void): AbortController {
  const controller = new AbortController()
  const { signal } = controller
  const inherited: object = Object.getPrototypeOf(signal)
  const read = (name: keyof AbortSignal): unknown => Reflect.get(inherited, name, signal)
  const ask = (name: keyof AbortSignal): unknown => {
    if (read('aborted') === false) check()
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
