// Waiting for a lock or a role, from request to release. This node sees a grant when it applies the entry, so nobody
// asks twice.
import { RaftError } from '../../errors.js'
import type { CallOptions } from '../../node/options/call-options.js'
import { unwatchAbort, watchAbort } from '../../node/platform/abort-watch.js'
import type { Engine } from '../engine/engine.js'
import type { Incarnation } from '../state/part.js'
import type { Held } from '../types.js'

export interface TakeOptions {
  /** False: at once or not at all. */
  readonly waits: boolean
  readonly timeoutMs: number
  /** Also aborts the hold once it is granted. */
  readonly signal?: AbortSignal | undefined
  /** Called with whether it was free, once the cluster has answered. May be called again. */
  readonly onAsked?: ((isFree: boolean) => void) | undefined
}

/** A lock or role, held until it is released. */
export interface Holding extends Held {
  /** Aborts the signal, if it isn't yet. Resolves when others may have it, or the cluster can't be reached for some seconds. */
  release(): Promise<void>
}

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
   * Null if it is taken, and the call doesn't wait.
   * @throws RaftError RAFT_TIMEOUT, RAFT_ABORTED, RAFT_OVERLOADED, RAFT_STOPPED
   */
  async take(name: string, { waits, timeoutMs, signal, onAsked }: TakeOptions): Promise<Holding | null> {
    const left = this.#engine.deadline({ timeoutMs, signal })
    for (;;) {
      // A ticket belongs to one life of the process. If asking fails, it has to leave in that same life.
      const { process } = await this.#engine.liveness.registered(left())
      this.#last += 1
      const mine = { process, ticket: this.#last }
      const ask = { type: 'ask', lock: name, ticket: mine.ticket, waits } as const
      try {
        const answer = await this.#engine.proposeIn(process, this.#part, ask, left())
        onAsked?.(answer?.type === 'held')
        if (answer?.type === 'taken') return null
        if (answer?.type === 'full') throw new RaftError('RAFT_OVERLOADED', 'too many calls wait for locks already')
        const held = answer === null ? null : await this.#granted(mine, left())
        if (held !== null && !held.signal.aborted) return held
        await held?.release()
        // This life of the process is over, and with it the place among those who wait: it asks again.
      } catch (error) {
        // It may be in the queue anyway.
        const hasLeft = this.#leave(mine)
        // After a close or the `stop` of a role the process may end, and must not be next in line. Other errors come on time.
        if (this.#engine.liveness.isClosed || this.#part === 'roles') await hasLeft
        throw error
      }
    }
  }

  /** Null when the life of the process has ended. */
  #granted(mine: Ticket, options: CallOptions): Promise<Holding | null> {
    const { liveness, state } = this.#engine
    const look = (): Holding | null | undefined => {
      const token = state.parts[this.#part].tokenOf(mine.process, mine.ticket)
      if (token === null) return null
      // Nothing begins while nobody answers this process: others may declare it dead.
      return token > 0 && liveness.lease.isValid ? this.#hold(mine, token, options.signal) : undefined
    }
    return liveness.waiters.until(look, { ...options, what: 'others to give it back', topic: mine.ticket })
  }

  #hold(mine: Ticket, token: number, signal: AbortSignal | undefined): Holding {
    const { liveness } = this.#engine
    const abort = liveness.lease.controller()
    const end = (reason: unknown): void => {
      forget()
      if (signal !== undefined) unwatchAbort(signal, end)
      abort.abort(reason)
    }
    const forget = liveness.lease.hold(end)
    if (signal !== undefined) watchAbort(signal, end)
    let given: Promise<void> | null = null
    const release = (): Promise<void> => {
      end(new RaftError('RAFT_ABORTED', 'it was given back'))
      given ??= this.#leave(mine)
      return given
    }
    return { token, signal: abort.signal, release }
  }

  #leave({ process, ticket }: Ticket): Promise<void> {
    return this.#engine.release(process, this.#part, { type: 'leave', ticket })
  }
}
