// The application's handle on a lock. It runs a task while holding the lock or returns the held lock, and reports why
// an acquisition failed.
//
// A task that requests its own lock isn't refused, because that deadlocks only if it awaits the call.
// `AsyncLocalStorage` couldn't tell whether it does.
import { isRaftError, RaftError } from '../../base/errors.js'
import { heapAllowanceBytes } from '../../base/heap-limit.js'
import type { Timer } from '../../interfaces/clock.js'
import { BoundedMap } from '../../base/bounded-map.js'
import { rejectThrottled } from '../../node/platform/retry-throttle.js'
import { checkFunction, checkKeys, refuse, show } from '../../base/option-checks.js'
import { oneLine } from '../../base/values.js'
import type { Engine } from '../engine/engine.js'
import { withCallContext } from '../engine/call-errors.js'
import { type Holding, Tickets } from './tickets.js'
import type { Grant, HeldLock, Lock, LockOptions } from '../types.js'

/** A warning is logged when a call has waited this long for the same holder in its own process, in ms. */
const OWN_HOLDER_MS = 5_000
/**
 * Maximum number of lock names remembered as already warned about. Beyond that, the oldest may cause another warning.
 */
const MAX_WARNED = 256
/**
 * Worded as a possibility, because a deadlock can't be detected: the holder may start a call without awaiting it, and
 * that call simply gets the lock next.
 */
const SELF_DEADLOCK_HINT =
  "If the task that has the lock awaits this call, it waits for itself: a lock can't be taken twice"
/** The heap that a waiting call takes in its own process at the peak of a burst, as measured. */
const WAITER_BYTES = 5_300
/** The part of the allowance that is left for the refused calls of a burst, which hold about 300 bytes each. */
const REFUSED_BYTES = 8 * 1024 * 1024
/** The waiting calls that fit into the smallest allowance. Even a tiny heap must serve ordinary calls. */
const MIN_WAITERS = 3_000

type Task<T> = (held: Grant) => Promise<T> | T

/** State shared by all locks of a process. */
export class ClusterLocks {
  readonly engine: Engine
  readonly tickets: Tickets
  /** The replicated limit counts only a waiter's ticket, which is a tenth of what the call takes in its own process. */
  readonly maxWaiters: number = Math.max(MIN_WAITERS, Math.floor((heapAllowanceBytes() - REFUSED_BYTES) / WAITER_BYTES))
  waiterCount = 0
  #refusal: Promise<never> | null = null
  readonly #warned = new BoundedMap<string, true>(MAX_WARNED)

  constructor(engine: Engine) {
    this.engine = engine
    this.tickets = new Tickets(engine, 'locks')
  }

  lock(name: string): Lock {
    return new ClusterLock(this, name)
  }

  /** Rejects a call beyond `maxWaiters`. The calls of a burst share one rejection, or they would fill the heap. */
  refuseWaiter(): Promise<never> {
    this.#refusal ??= rejectThrottled(
      this.engine.clock,
      new RaftError(
        'RAFT_OVERLOADED',
        `${this.maxWaiters} calls of this process wait for locks, which is the limit for its heap: await some first, or raise --max-old-space-size`,
      ),
    ).finally(() => (this.#refusal = null))
    return this.#refusal
  }

  /**
   * Warns of a possible self-deadlock, once per lock. Otherwise calls that merely queue behind long tasks would flood
   * the log.
   */
  warnOfOwnHolder(name: string): void {
    if (this.#warned.has(name)) return
    this.#warned.set(name, true)
    const text = `A call has waited ${OWN_HOLDER_MS / 1_000} s for the lock '${name}', which this process itself holds`
    this.engine.logger.warn({ node: this.engine.node.id }, oneLine(`${text}. ${SELF_DEADLOCK_HINT}`))
  }
}

class ClusterLock implements Lock {
  readonly #locks: ClusterLocks
  readonly #engine: Engine
  readonly #name: string

  constructor(locks: ClusterLocks, name: string) {
    this.#locks = locks
    this.#engine = locks.engine
    this.#name = name
  }

  get holder(): { readonly id: string; readonly token: number } | null {
    const { parts, processes } = this.#engine.state
    const holder = parts.locks.holderOf(this.#name)
    const process = holder === null ? undefined : processes.get(holder.process)
    return holder === null || process === undefined ? null : { id: process.id, token: holder.token }
  }

  async run<T>(first: LockOptions | Task<T>, second?: Task<T>): Promise<T> {
    const isTaskFirst = typeof first === 'function'
    if (isTaskFirst && second !== undefined) refuse('run is given its task first: write run(options, task)')
    const [options, task] = isTaskFirst ? [{}, first] : [first, second as Task<T>]
    checkKeys(options, ['waitMs', 'signal'], 'option of run')
    checkFunction('the second argument of run', task, 'the function to run while this process has the lock')
    const { waitMs = Number.POSITIVE_INFINITY, signal } = options
    if (!(typeof waitMs === 'number' && waitMs >= 0)) {
      refuse(`waitMs is ${show(waitMs)}: use a non-negative number of ms`)
    }
    if (waitMs > 0 && this.#locks.waiterCount >= this.#locks.maxWaiters) return this.#locks.refuseWaiter()
    const held = await this.#take(waitMs, signal)
    try {
      return await this.#engine.run(this.#name, held, task, 'lock')
    } finally {
      await held.release()
    }
  }

  async tryAcquire(): Promise<HeldLock | null> {
    try {
      const options = { waits: false, timeoutMs: undefined, releasesWhenLost: true }
      const held = await this.#locks.tickets.take(this.#name, options)
      if (held === null) return null
      const release = held.release
      return { token: held.token, signal: held.signal, release, [Symbol.asyncDispose]: release }
    } catch (error) {
      throw withCallContext(`lock '${this.#name}': tryAcquire`, error)
    }
  }

  async #take(waitMs: number, signal: AbortSignal | undefined): Promise<Holding> {
    const { clock, state } = this.#engine
    // Even with `waitMs` 0, the call must wait for the cluster's response.
    const waits = waitMs > 0
    /**
     * Offset of the replicated clock from the local clock. Null until the cluster has reported that the lock is held.
     */
    let offsetMs: number | null = null
    let timer = null as Timer | null
    const onAsked = (isFree: boolean): void => {
      offsetMs = isFree ? null : state.logTime - clock.now()
      timer?.cancel()
      if (waits && !isFree) timer = this.#watchOwnHolder()
    }
    this.#locks.waiterCount += 1
    try {
      const timeoutMs = waits ? waitMs : undefined
      // The task's end releases the lock. Releasing it sooner would let in the next task while this one is running.
      const options = { waits, timeoutMs, signal, onAsked, releasesWhenLost: false }
      const held = await this.#locks.tickets.take(this.#name, options)
      if (held !== null) return held
    } catch (error) {
      if (!isRaftError(error, 'RAFT_TIMEOUT') || offsetMs === null) {
        throw withCallContext(`lock '${this.#name}': run`, error)
      }
      this.#checkReachable(waitMs)
    } finally {
      this.#locks.waiterCount -= 1
      timer?.cancel()
    }
    throw this.#busyError(waitMs, clock.now() + (offsetMs ?? 0))
  }

  #watchOwnHolder(): Timer | null {
    const { clock, node } = this.#engine
    const { holder } = this
    if (holder?.id !== node.id) return null
    return clock.schedule(clock.now() + OWN_HOLDER_MS, () => {
      if (this.holder?.token === holder.token) this.#locks.warnOfOwnHolder(this.#name)
    })
  }

  /**
   * Throws if the cluster is unreachable, so that a timeout isn't blamed on a busy lock. Without a quorum a lock can't
   * be released, nor while states differ, so its holder may have finished long ago.
   * @throws RaftError RAFT_TIMEOUT, RAFT_DIVERGED
   */
  #checkReachable(waitMs: number): void {
    const { node, liveness } = this.#engine
    const { quorumOk, comparison, explanation } = node.status()
    if (comparison === 'contradicted') {
      throw new RaftError('RAFT_DIVERGED', `lock '${this.#name}': run failed: ${explanation}`)
    }
    if (quorumOk && liveness.lease.isValid) return
    const text = `lock '${this.#name}': run failed: ${waitMs} ms have passed, and the cluster does not respond to this process`
    throw new RaftError('RAFT_TIMEOUT', explanation === null ? text : `${text}: ${explanation}`)
  }

  #busyError(waitMs: number, logTime: number): RaftError {
    const { holder } = this
    let text = `the lock '${this.#name}' ${waitMs > 0 ? `was not free within ${waitMs} ms` : 'is not free'}`
    if (holder !== null) {
      // The holder's fencing token shows when it got the lock: a token equals the replicated clock's time in ms when it
      // was issued, unless more than 1,000 are issued per second.
      const heldFor = `has had it for ${Math.max(0, Math.round((logTime - holder.token) / 100) / 10)} s`
      const isOwn = holder.id === this.#engine.node.id
      text += isOwn
        ? `: this process, '${holder.id}', ${heldFor}. ${SELF_DEADLOCK_HINT}`
        : `: '${holder.id}' ${heldFor}`
    }
    // A subcode, because programs already test for RAFT_TIMEOUT.
    return new RaftError('RAFT_TIMEOUT', text, { subcode: 'RAFT_BUSY' })
  }
}
