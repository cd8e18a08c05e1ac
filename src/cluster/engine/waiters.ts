// Promises of this layer that wait for something: each ends once, also by its deadline, its AbortSignal, or when the
// cluster is closed, and leaves neither a timer nor a listener behind. All time is measured by the node's clock.
import { RaftError } from '../../errors.js'
import type { Clock } from '../../interfaces/clock.js'
import type { CallOptions } from '../../node/options/call-options.js'
import { unwatchAbort, watchAbort } from '../../node/platform/abort-watch.js'

export interface WaitOptions {
  /** What is waited for, for the error: as it is when the call ends, if this is a function. */
  readonly what: string | (() => string)
  /** @defaultValue Infinity */
  readonly timeoutMs?: number | undefined
  readonly signal?: AbortSignal | undefined
  /** A change of something else doesn't matter. @defaultValue every change does */
  readonly topic?: unknown
}

/** Returns the value, or undefined to keep waiting. */
type Check<T> = () => T | undefined

interface Waiter {
  readonly topic: unknown
  look(): void
  fail(error: unknown): void
}

/** The waiters for one thing. Code that changes it calls `changed`. */
export class Waiters {
  readonly #clock: Clock
  /** By topic. */
  readonly #waiters = new Map<unknown, Set<Waiter>>()
  #end: RaftError | null = null

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /**
   * Resolves with the first value that `look` returns: now, or after a change.
   * @throws RaftError RAFT_TIMEOUT, RAFT_ABORTED, RAFT_STOPPED
   */
  async until<T>(look: Check<T>, options: WaitOptions): Promise<T> {
    const { what, timeoutMs = Number.POSITIVE_INFINITY, signal, topic } = options
    if (signal?.aborted) throw abortedError(what, signal.reason)
    if (this.#end !== null) throw this.#end
    const value = look()
    if (value !== undefined) return value
    if (!(timeoutMs > 0)) throw timeoutError(what)
    return new Promise<T>((resolve, reject) => {
      const settle = (): void => {
        this.#remove(waiter)
        timer?.cancel()
        if (signal !== undefined) unwatchAbort(signal, onAbort)
      }
      const fail = (error: unknown): void => {
        settle()
        reject(error)
      }
      const onAbort = (reason: unknown): void => fail(abortedError(what, reason))
      const waiter: Waiter = {
        ...{ topic, fail },
        look: () => {
          const found = look()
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

  /** Resolves after that time, or when the signal aborts. */
  async pause(ms: number, signal?: AbortSignal): Promise<void> {
    await this.until(() => undefined, { what: 'a pause', timeoutMs: ms, signal }).catch(() => {})
  }

  /** Resolves when the promise has settled, the time is over, or the signal aborts. */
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

  /** Something has changed: only what belongs to `topic`, if one is given. */
  changed(topic?: unknown): void {
    const waiters = topic === undefined ? this.#all() : [...(this.#waiters.get(topic) ?? [])]
    for (const waiter of waiters) waiter.look()
  }

  /** Notifies all current and future waiters. */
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
  return new RaftError('RAFT_TIMEOUT', `the time was over while this call waited for ${say(what)}`)
}

function abortedError(what: WaitOptions['what'], reason: unknown): RaftError {
  return new RaftError('RAFT_ABORTED', `the call was aborted while it waited for ${say(what)}`, { cause: reason })
}

function say(what: WaitOptions['what']): string {
  return typeof what === 'string' ? what : what()
}
