// Acquires and releases a lock or a role. This node sees a grant when it applies the entry, so a waiter never has to
// poll.
import { RaftError } from '../../base/errors.js'
import type { CallOptions } from '../../node/options/call-options.js'
import { unwatchAbort, watchAbort } from '../../base/abort-watch.js'
import { fullError } from '../maps/checks.js'
import { CALL_TIMEOUT_MS, type Engine } from '../engine/engine.js'
import { TASKS_MS } from '../engine/liveness.js'
import type { Incarnation } from '../state/part.js'
import type { Grant } from '../types.js'

export interface TakeOptions {
  /** Whether to queue for the lock. If false, the call acquires it immediately or gives up. */
  readonly waits: boolean
  /** Includes the wait for this process's earlier calls. If undefined, each step has the default timeout instead. */
  readonly timeoutMs: number | undefined
  /** Cancels the wait for the lock or role. After the grant, aborting it also aborts the holder's signal. */
  readonly signal?: AbortSignal | undefined
  /** Called once the cluster has responded, with whether the lock was free. May be called more than once. */
  readonly onAsked?: ((isFree: boolean) => void) | undefined
  /**
   * Whether it is released without a call of `release` when the lease ends. The cluster may reassign it from then on,
   * but won't if this process's heartbeats resume in time, as they do after an outage of the majority.
   */
  readonly releasesWhenLost: boolean
}

/** A lock or role, held until it is released. */
export interface Holding extends Grant {
  /** Aborts the signal. The lock or role stays held until `release` is called. */
  abort(reason: RaftError): void
  /**
   * Aborts the signal and releases the lock or role. Resolves when other processes can acquire it, or after the cluster
   * has been unreachable for a few seconds.
   */
  release(): Promise<void>
}

type HoldOptions = CallOptions & Pick<TakeOptions, 'releasesWhenLost'>

interface Ticket {
  readonly process: Incarnation
  readonly ticket: number
}

export class Tickets {
  readonly #engine: Engine
  readonly #part: 'locks' | 'roles'
  #last = 0

  constructor(engine: Engine, part: 'locks' | 'roles') {
    this.#engine = engine
    this.#part = part
  }

  /**
   * Acquires the lock or role. Resolves with null if it is held and `waits` is false.
   * @throws RaftError RAFT_TIMEOUT, RAFT_ABORTED, RAFT_OVERLOADED, RAFT_STOPPED, RAFT_DIVERGED
   */
  async take(name: string, options: TakeOptions): Promise<Holding | null> {
    const { waits, timeoutMs, signal, onAsked, releasesWhenLost } = options
    const own = timeoutMs === undefined ? null : this.#engine.deadline({ timeoutMs, signal })
    const left = own ?? ((): CallOptions => ({ timeoutMs: CALL_TIMEOUT_MS, signal }))
    for (;;) {
      // A ticket (a lock request) belongs to one registration of this process. Remember which one, because a failed
      // request must be withdrawn under that same registration.
      const { process } = await this.#engine.liveness.admitted(left())
      this.#last += 1
      const mine = { process, ticket: this.#last }
      const ask = { type: 'ask', lock: name, ticket: mine.ticket, waits } as const
      try {
        const answer = await this.#engine.proposeIn(process, this.#part, ask, own?.() ?? { signal })
        onAsked?.(answer?.type === 'held')
        if (answer?.type === 'taken') return null
        if (answer?.type === 'full') {
          throw answer.limit === 'memory'
            ? fullError('memory')
            : new RaftError('RAFT_OVERLOADED', 'too many calls wait for locks already')
        }
        const held = answer === null ? null : await this.#granted(mine, { ...left(), releasesWhenLost })
        if (held !== null && !held.signal.aborted) return held
        await held?.release()
        // This process's registration has ended, which removed its request from the lock's wait queue, so request the
        // lock again.
      } catch (error) {
        // The ticket may have been queued despite the error.
        const hasLeft = this.#leave(mine)
        // The process may exit right after closing the cluster or stopping a role, so in those cases wait until the
        // request has been withdrawn. Otherwise throw the error without delay.
        if (this.#engine.liveness.isClosed || this.#part === 'roles') await hasLeft
        throw error
      }
    }
  }

  /** Waits until the lock or role is granted. Resolves with null if this process's registration ends first. */
  #granted(mine: Ticket, options: HoldOptions): Promise<Holding | null> {
    const { liveness, state } = this.#engine
    const check = (): Holding | null | undefined => {
      const token = state.parts[this.#part].tokenOf(mine.process, mine.ticket)
      if (token === null) return null
      // Don't start without a valid lease, because the cluster may declare this process dead.
      return token > 0 && liveness.lease.isValid ? this.#hold(mine, token, options) : undefined
    }
    return liveness.waiters.until(check, { ...options, what: 'the holder to release it', topic: mine.ticket })
  }

  #hold(mine: Ticket, token: number, { signal, releasesWhenLost }: HoldOptions): Holding {
    const { liveness } = this.#engine
    const abort = liveness.lease.controller()
    const end = (reason: unknown): void => {
      forget()
      if (signal !== undefined) unwatchAbort(signal, end)
      abort.abort(reason)
    }
    const forget = liveness.lease.hold((reason) => {
      end(reason)
      if (releasesWhenLost) void this.#releaseLost(release)
    })
    if (signal !== undefined) watchAbort(signal, end)
    let given: Promise<void> | null = null
    const release = (): Promise<void> => {
      end(new RaftError('RAFT_ABORTED', 'the lock or role was released'))
      given ??= this.#leave(mine)
      return given
    }
    return { token, signal: abort.signal, abort: end, release }
  }

  /** Releases after the same grace period as closing. Safety rests on the aborted signal and the token, not on it. */
  async #releaseLost(release: () => Promise<void>): Promise<void> {
    const { liveness } = this.#engine
    await liveness.waiters.pause(TASKS_MS)
    // Closing ends the pause early, and releases everything itself once the tasks have had their time.
    if (!liveness.isClosed) await release()
  }

  #leave({ process, ticket }: Ticket): Promise<void> {
    return this.#engine.release(process, this.#part, { type: 'leave', ticket })
  }
}
