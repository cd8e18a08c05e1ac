// One process's candidacy for a role: waits for the role, runs the task, keeps the role when the task returns, and
// applies again if the role is lost or the task fails.
import { isRaftError } from '../../errors.js'
import { reportError } from '../../node/platform/fallback-logger.js'
import type { Engine } from '../engine/engine.js'
import type { RoleStagger } from './role-stagger.js'
import type { Holding, Tickets } from './tickets.js'
import type { Held, Standing } from '../types.js'

/** Pause after a task that failed, ms: doubled after each further failure. */
const FIRST_PAUSE_MS = 1_000
const LONGEST_PAUSE_MS = 60_000

export class RoleCandidate implements Standing {
  readonly #engine: Engine
  readonly #tickets: Tickets
  readonly #turns: RoleStagger
  readonly #role: string
  readonly #task: (held: Held) => Promise<void> | void
  readonly #stopped = new AbortController()
  readonly #done: Promise<void>

  constructor(
    { engine, tickets, turns }: { readonly engine: Engine; readonly tickets: Tickets; readonly turns: RoleStagger },
    role: string,
    task: (held: Held) => Promise<void> | void,
  ) {
    this.#engine = engine
    this.#tickets = tickets
    this.#turns = turns
    this.#role = role
    this.#task = task
    this.#done = this.#stand()
  }

  stop(): Promise<void> {
    this.#stopped.abort()
    return this.#done
  }

  async #stand(): Promise<void> {
    const { signal } = this.#stopped
    const { liveness, clock } = this.#engine
    let pauseMs = FIRST_PAUSE_MS
    while (!signal.aborted && !liveness.isClosed) {
      const beganAt = clock.now()
      const hasFailed = await this.#leadOnce()
      // A task that ran well for a long time is failing for a new reason.
      if (clock.now() - beganAt > LONGEST_PAUSE_MS) pauseMs = FIRST_PAUSE_MS
      if (!hasFailed) continue
      await liveness.waiters.pause(pauseMs, signal)
      pauseMs = Math.min(2 * pauseMs, LONGEST_PAUSE_MS)
    }
  }

  /** Whether the task failed, or the role couldn't be asked for. */
  async #leadOnce(): Promise<boolean> {
    const { signal } = this.#stopped
    const { node, logger } = this.#engine
    let held: Holding | null = null
    const onAsked = await this.#turns.next(signal)
    try {
      const options = { waits: true, timeoutMs: Number.POSITIVE_INFINITY, signal, onAsked }
      held = await this.#tickets.take(this.#role, options)
      if (held === null) return true
      await this.#engine.run(this.#role, held, this.#task)
      await aborted(held.signal)
      return false
    } catch (error) {
      const isMeant = signal.aborted || held?.signal.aborted === true || isRaftError(error, 'RAFT_STOPPED')
      if (!isMeant) {
        const fields = { node: node.id, role: this.#role }
        reportError(
          logger,
          fields,
          held === null ? 'A role could not be asked for' : 'The task of a role failed',
          error,
        )
      }
      return !isMeant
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
