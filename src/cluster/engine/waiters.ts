// Condition waits for the cluster layer. Each wait settles once (on its condition, its deadline, its AbortSignal or the
// cluster closing) and leaks neither a timer nor a listener. All times use the node's clock.
import { rejectWithCallerStack, withCallerStack } from '../../base/caller-stack.js'
import { RaftError } from '../../base/errors.js'
import type { Clock } from '../../interfaces/clock.js'
import type { CallOptions } from '../../node/options/call-options.js'
import { unwatchAbort, watchAbort } from '../../base/abort-watch.js'
import { rejectThrottled } from '../../node/platform/retry-throttle.js'

export interface WaitOptions {
  /** Description of the awaited condition, for the error message. A function is evaluated when the wait fails. */
  readonly what: string | (() => string)
  /** @defaultValue Infinity */
  readonly timeoutMs?: number | undefined
  readonly signal?: AbortSignal | undefined
  /** Limits wake-ups to changes of this topic. @defaultValue any change wakes the waiter */
  readonly topic?: unknown
}

/** Returns the value, or undefined to keep waiting. */
type Check<T> = () => T | undefined

interface Waiter {
  readonly topic: unknown
  look(): void
  fail(error: unknown): void
}

/** A set of pending waits. Code that changes the awaited state calls `changed`. */
export class Waiters {
  readonly #clock: Clock
  /** Pending waiters, by topic. */
  readonly #waiters = new Map<unknown, Set<Waiter>>()
  #end: RaftError | null = null

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /**
   * Resolves with the first value that the check returns, immediately or after a change.
   * @throws RaftError RAFT_TIMEOUT, RAFT_ABORTED, RAFT_STOPPED
   */
  async until<T>(check: Check<T>, options: WaitOptions): Promise<T> {
    const { what, timeoutMs = Number.POSITIVE_INFINITY, signal, topic } = options
    if (signal?.aborted) throw abortedError(what, signal.reason)
    if (this.#end !== null) throw withCallerStack(this.#end)
    const value = check()
    if (value !== undefined) return value
    if (!(timeoutMs > 0)) return rejectThrottled(this.#clock, timeoutError(what))
    return new Promise<T>((resolve, reject) => {
      const settle = (): void => {
        this.#remove(waiter)
        timer?.cancel()
        if (signal !== undefined) unwatchAbort(signal, onAbort)
      }
      const fail = (error: unknown): void => {
        settle()
        rejectWithCallerStack({ resolve, reject }, error)
      }
      const onAbort = (reason: unknown): void => fail(abortedError(what, reason))
      const waiter: Waiter = {
        topic,
        fail,
        look: () => {
          const found = check()
          if (found === undefined) return
          settle()
          resolve(found)
        },
      }
      const isTimed = Number.isFinite(timeoutMs)
      const timer = isTimed ? this.#clock.schedule(this.#clock.now() + timeoutMs, () => fail(timeoutError(what))) : null
      this.#add(waiter)
      if (signal !== undefined) watchAbort(signal, onAbort)
    })
  }

  /** Resolves after `ms`, or when the signal aborts. */
  async pause(ms: number, signal?: AbortSignal): Promise<void> {
    await this.until(() => undefined, { what: 'a pause', timeoutMs: ms, signal }).catch(() => {})
  }

  /** Resolves when the promise settles, the timeout elapses or the signal aborts. */
  async settled(promise: Promise<unknown>, options: CallOptions): Promise<void> {
    const topic = {}
    let isSettled = false
    const onSettled = (): void => {
      isSettled = true
      this.changed(topic)
    }
    promise.then(onSettled, onSettled)
    await this.until(() => isSettled || undefined, { ...options, what: 'a promise', topic }).catch(() => {})
  }

  /** Reruns the checks of all waiters, or only of those on `topic` if one is given. */
  changed(topic?: unknown): void {
    const waiters = topic === undefined ? this.#all() : this.#waiters.get(topic)
    // Copy the waiters, because a check may add or remove some.
    if (waiters !== undefined) for (const waiter of [...waiters]) waiter.look()
  }

  /** Rejects all current and future waiters with the error. */
  end(error: RaftError): void {
    this.#end = error
    for (const waiter of this.#all()) waiter.fail(error)
  }

  #all(): readonly Waiter[] {
    return [...this.#waiters.values()].flatMap((waiters) => [...waiters])
  }

  #add(waiter: Waiter): void {
    const waiters = this.#waiters.get(waiter.topic)
    if (waiters === undefined) this.#waiters.set(waiter.topic, new Set([waiter]))
    else waiters.add(waiter)
  }

  #remove(waiter: Waiter): void {
    const waiters = this.#waiters.get(waiter.topic)
    waiters?.delete(waiter)
    if (waiters?.size === 0) this.#waiters.delete(waiter.topic)
  }
}

function timeoutError(what: WaitOptions['what']): RaftError {
  return new RaftError('RAFT_TIMEOUT', `the call timed out while it waited for ${describeWait(what)}`)
}

function abortedError(what: WaitOptions['what'], reason: unknown): RaftError {
  return new RaftError('RAFT_ABORTED', `the call was aborted while it waited for ${describeWait(what)}`, {
    cause: reason,
  })
}

function describeWait(what: WaitOptions['what']): string {
  return typeof what === 'string' ? what : what()
}
