// One process's candidacy for a role. It waits for the role, runs the task, keeps the role after the task returns, and
// requests the role again if it is lost or handed over, or the task fails. It never runs two tasks concurrently.
import { isRaftError, RaftError } from '../../base/errors.js'
import { reportError } from '../../node/platform/fallback-logger.js'
import { checkFunction, checkKeys, refuse, show } from '../../base/option-checks.js'
import { checkName } from '../engine/check-name.js'
import type { Engine } from '../engine/engine.js'
import { TASKS_MS } from '../engine/liveness.js'
import { CANDIDATES_MS, RoleBalancer } from './role-balancer.js'
import { TaskContext } from './task-context.js'
import { type Holding, Tickets } from './tickets.js'
import type { Grant, LeadOptions, RoleHandle } from '../types.js'

/** Backoff after a failed task, in ms. It doubles with each consecutive failure. */
const FIRST_PAUSE_MS = 1_000
const LONGEST_PAUSE_MS = 60_000

type Task = (held: Grant) => Promise<void> | void

interface Candidacy {
  readonly role: string
  readonly task: Task
  readonly rebalance: boolean
}

/** State shared by all roles of a process. */
export class ClusterRoles {
  readonly engine: Engine
  readonly tickets: Tickets
  readonly balancer: RoleBalancer

  constructor(engine: Engine) {
    this.engine = engine
    this.tickets = new Tickets(engine, 'roles')
    this.balancer = new RoleBalancer(engine)
  }

  /** See `Cluster.lead`. @throws RaftError RAFT_INVALID_OPTION */
  lead(role: string, task: Task, options: LeadOptions = {}): RoleHandle {
    checkFunction('the second argument of lead', task, 'the function to run while this process has the role')
    checkKeys(options, ['rebalance'], 'option of lead')
    const { rebalance = false } = options
    if (typeof rebalance !== 'boolean') refuse(`rebalance is ${show(rebalance)}: use true or false`)
    return new RoleCandidate(this, { role: checkName('the role', role), task, rebalance })
  }
}

class RoleCandidate implements RoleHandle {
  readonly #engine: Engine
  readonly #roles: ClusterRoles
  readonly #candidacy: Candidacy
  readonly #context = new TaskContext()
  readonly #stopped = new AbortController()
  readonly #done: Promise<void>
  /** Set while the role is being handed over. See `RoleBalancer.beginHandover`. */
  #endHandover: (() => void) | null = null

  constructor(roles: ClusterRoles, candidacy: Candidacy) {
    this.#engine = roles.engine
    this.#roles = roles
    this.#candidacy = candidacy
    this.#done = this.#campaign()
  }

  stop(): Promise<void> {
    this.#stopped.abort()
    if (!this.#context.isCurrent) return this.#done
    // The task may be awaiting this call, so the wait must end. The role is still released only after the task.
    return this.#engine.liveness.waiters.settled(this.#done, { timeoutMs: TASKS_MS })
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

  /** Acquires the role and holds it once. Resolves with true if the task or the request for the role failed. */
  async #leadOnce(): Promise<boolean> {
    const { signal } = this.#stopped
    const { node, logger, liveness } = this.#engine
    const { role } = this.#candidacy
    let held: Holding | null = null
    let wasFree = false
    const onAsked = (isFree: boolean): void => void (wasFree = isFree)
    try {
      const options = { waits: true, timeoutMs: Number.POSITIVE_INFINITY, signal, onAsked, releasesWhenLost: true }
      held = await this.#roles.tickets.take(role, options)
      if (held === null) return true
      await this.#hold(held, wasFree ? this.#roles.balancer.onFreeRole() : 0)
      return false
    } catch (error) {
      if (held === null && isRaftError(error, 'RAFT_DIVERGED')) {
        // The node has logged why. A growing backoff would leave the role vacant long after the states agree again.
        await liveness.waiters.pause(FIRST_PAUSE_MS, signal)
        return false
      }
      const isExpected = signal.aborted || held?.signal.aborted === true || isRaftError(error, 'RAFT_STOPPED')
      const text = held === null ? 'A role could not be requested' : 'The task of a role failed'
      if (!isExpected) reportError(logger, { node: node.id, role }, text, error)
      return !isExpected
    } finally {
      await held?.release()
      this.#endHandover?.()
      this.#endHandover = null
    }
  }

  /**
   * Runs the task, unless the role is handed over first. Resolves when the signal has aborted and the task has ended.
   * @param delayMs - how long to wait for other candidates at most
   */
  async #hold(held: Holding, delayMs: number): Promise<void> {
    const { role, task, rebalance } = this.#candidacy
    for (let leftMs = delayMs; leftMs > 0 && !held.signal.aborted; leftMs -= CANDIDATES_MS) {
      await this.#engine.liveness.waiters.pause(CANDIDATES_MS, held.signal)
      if (!this.#roles.balancer.lacksCandidates(role)) break
    }
    if (delayMs > 0) this.#handOverIfSurplus(held, false)
    if (held.signal.aborted) return
    if (rebalance) void this.#rebalance(held)
    await this.#engine.run(role, held, (grant) => this.#context.run(() => task(grant)), 'role')
    await aborted(held.signal)
  }

  async #rebalance(held: Holding): Promise<void> {
    while (!held.signal.aborted) {
      await this.#engine.liveness.waiters.pause(this.#engine.aliveMs, held.signal)
      if (!this.#roles.balancer.isSpreading) this.#handOverIfSurplus(held, true)
    }
  }

  #handOverIfSurplus(held: Holding, isRunning: boolean): void {
    if (held.signal.aborted) return
    this.#endHandover = this.#roles.balancer.beginHandover(this.#candidacy.role, isRunning)
    if (this.#endHandover === null) return
    held.abort(new RaftError('RAFT_ABORTED', 'the role moves to a process that has fewer roles'))
  }
}

function aborted(signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal.aborted) resolve()
    else signal.addEventListener('abort', () => resolve(), { once: true })
  })
}
