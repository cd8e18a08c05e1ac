// A lock, as an application holds it: runs a task while it has the lock, or hands the lock out. Reports why a call did
// not get it.
import { isRaftError, RaftError } from '../../errors.js'
import type { Timer } from '../../interfaces/clock.js'
import { BoundedMap } from '../../node/platform/bounded-map.js'
import { checkFunction, checkKeys, refuse, show } from '../../option-checks.js'
import { oneLine } from '../../values.js'
import { CALL_TIMEOUT_MS, type Engine } from '../engine/engine.js'
import { withCallContext } from '../engine/call-errors.js'
import { type Holding, Tickets } from './tickets.js'
import type { Held, HeldLock, Lock, LockOptions } from '../types.js'

/** A call that has waited this long for the same holder in its own process is logged, ms. */
const OWN_HOLDER_MS = 5_000
/** Maximum number of lock names remembered as logged; beyond that, the oldest may be logged again. */
const MAX_WARNED = 256
/** Whether it does can't be known: a task may also start a call that it doesn't wait for, and that one gets the lock after it. */
const WAITS_FOR_ITSELF =
  "If the task that has the lock awaits this call, it waits for itself: a lock can't be taken twice"

type Task<T> = (held: Held) => Promise<T> | T

/** What the locks of a process have in common. */
export class ClusterLocks {
  readonly engine: Engine
  readonly tickets: Tickets
  readonly #warned = new BoundedMap<string, true>(MAX_WARNED)

  constructor(engine: Engine) {
    this.engine = engine
    this.tickets = new Tickets(engine, 'locks')
  }

  lock(name: string): Lock {
    return new ClusterLock(this, name)
  }

  /** Once for each lock: calls that merely follow long tasks would fill the log. */
  warnOfOwnHolder(name: string): void {
    if (this.#warned.has(name)) return
    this.#warned.set(name, true)
    const text = `A call has waited ${OWN_HOLDER_MS / 1_000} s for the lock '${name}', which this process has itself`
    this.engine.logger.warn({ node: this.engine.node.id }, oneLine(`${text}. ${WAITS_FOR_ITSELF}`))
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
    if (!(typeof waitMs === 'number' && waitMs >= 0)) refuse(`waitMs is ${show(waitMs)}: use a number of ms from 0 on`)
    const held = await this.#take(waitMs, signal)
    try {
      return await this.#engine.run(this.#name, held, task)
    } finally {
      await held.release()
    }
  }

  async tryAcquire(): Promise<HeldLock | null> {
    try {
      const held = await this.#locks.tickets.take(this.#name, { waits: false, timeoutMs: CALL_TIMEOUT_MS })
      if (held === null) return null
      const release = held.release
      return { token: held.token, signal: held.signal, release, [Symbol.asyncDispose]: release }
    } catch (error) {
      throw withCallContext(`lock '${this.#name}': tryAcquire`, error)
    }
  }

  async #take(waitMs: number, signal: AbortSignal | undefined): Promise<Holding> {
    const { clock, state } = this.#engine
    // A caller that doesn't wait for the lock still needs an answer.
    const waits = waitMs > 0
    /** Log time minus the time of the clock, once the cluster has answered that the lock is taken. */
    let offsetMs: number | null = null
    let timer = null as Timer | null
    const onAsked = (isFree: boolean): void => {
      offsetMs = isFree ? null : state.logTime - clock.now()
      timer?.cancel()
      if (waits && !isFree) timer = this.#watchOwnHolder()
    }
    try {
      const timeoutMs = waits ? waitMs : CALL_TIMEOUT_MS
      const held = await this.#locks.tickets.take(this.#name, { waits, timeoutMs, signal, onAsked })
      if (held !== null) return held
    } catch (error) {
      if (!isRaftError(error, 'RAFT_TIMEOUT') || offsetMs === null)
        throw withCallContext(`lock '${this.#name}': run`, error)
      this.#checkAnswered(waitMs)
    } finally {
      timer?.cancel()
    }
    throw this.#busy(waitMs, clock.now() + (offsetMs ?? 0))
  }

  #watchOwnHolder(): Timer | null {
    const { clock, node } = this.#engine
    const { holder } = this
    if (holder?.id !== node.id) return null
    return clock.schedule(clock.now() + OWN_HOLDER_MS, () => {
      if (this.holder?.token === holder.token) this.#locks.warnOfOwnHolder(this.#name)
    })
  }

  /** Without a majority nobody can give the lock back, and its holder may have tried long ago. @throws RaftError RAFT_TIMEOUT */
  #checkAnswered(waitMs: number): void {
    const { node, liveness } = this.#engine
    const { quorumOk, explanation } = node.status()
    if (quorumOk && liveness.lease.isValid) return
    const text = `lock '${this.#name}': run failed: ${waitMs} ms are over, and the cluster does not answer this process`
    throw new RaftError('RAFT_TIMEOUT', explanation === null ? text : `${text}: ${explanation}`)
  }

  #busy(waitMs: number, logTime: number): RaftError {
    const { holder } = this
    let text = `the lock '${this.#name}' ${waitMs > 0 ? `was not free within ${waitMs} ms` : 'is not free'}`
    if (holder !== null) {
      // A token is the log time at which it was given, unless more than a thousand are given in a second.
      const heldFor = `has had it for ${Math.max(0, Math.round((logTime - holder.token) / 100) / 10)} s`
      const isOwn = holder.id === this.#engine.node.id
      text += isOwn ? `: this process, '${holder.id}', ${heldFor}. ${WAITS_FOR_ITSELF}` : `: '${holder.id}' ${heldFor}`
    }
    return new RaftError('RAFT_TIMEOUT', text, { subcode: 'RAFT_BUSY' })
  }
}
