// Tracks how long this process may hold locks, roles and jobs. When the lease expires, everything held is aborted
// locally, because a partitioned or suspended process receives no messages. Timers don't fire while the process is
// busy, so each abort signal also checks the clock when it is read.
import { RaftError } from '../../base/errors.js'
import type { Clock, Timer } from '../../interfaces/clock.js'

/**
 * How many times per lease period the lease is checked for expiry. A single timer set for the expiry would fire late if
 * the machine had been suspended.
 */
const CHECKS_PER_LEASE = 32

type Abort = (reason: RaftError) => void

export class Lease {
  readonly #clock: Clock
  readonly #leaseMs: number
  readonly #held = new Set<Abort>()
  #until = Number.NEGATIVE_INFINITY
  #timer: Timer | null = null
  /**
   * The abort reason, set only while `end` is aborting the signals one by one. It is needed because one signal's
   * listener may read another signal that hasn't been aborted yet.
   */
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

  /** Ends this process's lease, and aborts the signals of all locks, roles and jobs that depend on it. */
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
   * Creates the AbortController for the signal of a lock, role or job. The caller must abort it from the callback that
   * it passes to `hold`. Reading the signal's `aborted` or `reason`, or calling `throwIfAborted`, first ends the lease
   * if it has expired.
   * @param check - also runs on each such read until the signal aborts; for a job that has its own deadline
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
