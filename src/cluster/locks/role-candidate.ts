// One process's candidacy for a role. It waits for the role, runs the task, keeps the role after the task returns, and
// requests the role again if it is lost or the task fails.
import { isRaftError } from '../../errors.js'
import { reportError } from '../../node/platform/fallback-logger.js'
import type { Engine } from '../engine/engine.js'
import type { RoleStagger } from './role-stagger.js'
import type { Holding, Tickets } from './tickets.js'
import type { Grant, RoleHandle } from '../types.js'

/** Backoff after a failed task, in ms. It doubles with each consecutive failure. */
const FIRST_PAUSE_MS = 1_000
const LONGEST_PAUSE_MS = 60_000

export class RoleCandidate implements RoleHandle {
  readonly #engine: Engine
  readonly #tickets: Tickets
  readonly #stagger: RoleStagger
  readonly #role: string
  readonly #task: (held: Grant) => Promise<void> | void
  readonly #stopped = new AbortController()
  readonly #done: Promise<void>

  constructor(
    { engine, tickets, turns }: { readonly engine: Engine; readonly tickets: Tickets; readonly turns: RoleStagger },
    role: string,
    task: (held: Grant) => Promise<void> | void,
  ) {
    this.#engine = engine
    this.#tickets = tickets
    this.#stagger = turns
    this.#role = role
    this.#task = task
    this.#done = this.#campaign()
  }

  stop(): Promise<void> {
    this.#stopped.abort()
    return this.#done
  }

  async #campaign(): Promise<void> {
    const { signal } = this.#stopped
    const { liveness, clock } = this.#engine
    let pauseMs = FIRST_PAUSE_MS
    while (!signal.aborted && !liveness.isClosed) {
      const beganAt = clock.now()
      const hasFailed = await this.#leadOnce()
      // Reset the backoff: after a long healthy run, a failure has a new cause.
      if (clock.now() - beganAt > LONGEST_PAUSE_MS) pauseMs = FIRST_PAUSE_MS
      if (!hasFailed) continue
      await liveness.waiters.pause(pauseMs, signal)
      pauseMs = Math.min(2 * pauseMs, LONGEST_PAUSE_MS)
    }
  }

  /** Acquires the role and runs the task once. Resolves with true if the task or the request for the role failed. */
  async #leadOnce(): Promise<boolean> {
    const { signal } = this.#stopped
    const { node, logger } = this.#engine
    let held: Holding | null = null
    const onAsked = await this.#stagger.next(signal)
    try {
      const options = { waits: true, timeoutMs: Number.POSITIVE_INFINITY, signal, onAsked }
      held = await this.#tickets.take(this.#role, options)
      if (held === null) return true
      await this.#engine.run(this.#role, held, this.#task)
      await aborted(held.signal)
      return false
    } catch (error) {
      const isExpected = signal.aborted || held?.signal.aborted === true || isRaftError(error, 'RAFT_STOPPED')
      if (!isExpected) {
        const fields = { node: node.id, role: this.#role }
        reportError(
          logger,
          fields,
          held === null ? 'A role could not be requested' : 'The task of a role failed',
          error,
        )
      }
      return !isExpected
    } finally {
      onAsked(false)
      await held?.release()
    }
  }
}

function aborted(signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal.aborted) resolve()
    else signal.addEventListener('abort', () => resolve(), { once: true })
  })
}
