// `once`: a job runs in the first process that claims its key. This file claims the key, runs the task and records the
// outcome.
import { RaftError } from '../../base/errors.js'
import type { Timer } from '../../interfaces/clock.js'
import type { CallOptions } from '../../node/options/call-options.js'
import { unwatchAbort, watchAbort } from '../../base/abort-watch.js'
import { checkCount, checkFunction, checkKeys, refuse, show } from '../../base/option-checks.js'
import { CALL_TIMEOUT_MS, type Engine } from '../engine/engine.js'
import { CLOSE_MS } from '../engine/liveness.js'
import { fullError } from '../maps/checks.js'
import { checkName } from '../engine/check-name.js'
import type { Deleted } from '../state/once.js'
import type { Incarnation } from '../state/part.js'
import type { DeleteRunsOptions, Grant, JobRun } from '../types.js'

/**
 * Maximum time that a `once` call waits for the cluster, in ms. It is long because a late job is better than a missed
 * one. The wait is also capped at `forMs`, since two processes could otherwise run the job, except that it is never
 * shorter than the default call timeout.
 */
const LONGEST_WAIT_MS = 30_000

/**
 * The key of an option of `once` that marks the job as the library's own, so that it may use the reserve. It travels in
 * the options because the node-cron coordinator accepts any object that has the cluster's methods.
 */
export const RESERVED: unique symbol = Symbol.for('helios-raft/reserved')

interface OnceOptions {
  readonly forMs: number
  readonly [RESERVED]?: true
}

const TOO_MANY_KEYS =
  'the cluster remembers too many jobs already: use a shorter forMs, or free keys with cluster.deleteRuns'
const UNFINISHED =
  "Closing before a once or cron job was recorded as finished. It won't be retried: for long jobs, use queue.schedule"

interface Claim {
  readonly process: Incarnation
  readonly ticket: number
  readonly held: Grant
  /** Stops the expiry timer and detaches the signal from the lease. */
  readonly end: () => void
}

interface Begun extends Pick<Claim, 'process' | 'ticket'> {
  readonly key: string
  readonly token: number
  readonly forMs: number
}

type Task = (held: Grant) => Promise<void> | void

export class OnceRunner {
  readonly #engine: Engine
  /** The keys of the runs that are being claimed, executed or recorded. */
  readonly #inProgress = new Map<Promise<unknown>, string>()
  #lastTicket = 0
  #isClosing = false

  constructor(engine: Engine) {
    this.#engine = engine
  }

  async once(key: string, options: OnceOptions, task: Task): Promise<boolean> {
    checkName('the key of the job', key)
    checkKeys(options, ['forMs'], 'option of once')
    checkFunction('the third argument of once', task, 'the function to run if this process is the first')
    // A job that is claimed now wouldn't get its grace period. The node-cron coordinator has claimed its run already.
    if (this.#isClosing && !options[RESERVED]) throw new RaftError('RAFT_STOPPED', 'the cluster was closed here')
    return await this.track(key, this.#run(key, options, task))
  }

  /** Makes `drain` wait for a run. */
  track<T>(key: string, run: Promise<T>): Promise<T> {
    this.#inProgress.set(run, key)
    return run.finally(() => this.#inProgress.delete(run))
  }

  /** Refuses new jobs, and gives those in progress time to finish. Returns null if there are none. */
  drain(): Promise<void> | null {
    const { liveness, logger, node } = this.#engine
    this.#isClosing = true
    if (this.#inProgress.size === 0) return null
    watchAbort(liveness.closeSignal, () => {
      const keys = [...new Set(this.#inProgress.values())]
      if (keys.length > 0) logger.warn({ node: node.id, job: keys[0], count: keys.length }, UNFINISHED)
    })
    return liveness.waiters.settled(Promise.allSettled(this.#inProgress.keys()), { timeoutMs: CLOSE_MS })
  }

  async #run(key: string, options: OnceOptions, task: Task): Promise<boolean> {
    const claim = await this.#claim(key, options)
    if (claim === null) return false
    const { process, ticket, held, end } = claim
    let isDone = false
    try {
      await this.#engine.run(key, held, task)
      isDone = true
    } finally {
      end()
      await this.#engine.release(process, 'orders', { type: 'finish', key, ticket, isDone })
    }
    return true
  }

  runOf(key: string): JobRun | null {
    const onceJob = this.#engine.state.parts.orders.get(checkName('the key of the job', key))
    if (onceJob === undefined) return null
    const { by, token, claimedAt, outcome } = onceJob
    return { id: by, token, takenAt: claimedAt, outcome }
  }

  async deleteRuns(options: DeleteRunsOptions): Promise<number> {
    checkKeys(options, ['prefix', 'olderThanMs'], 'option of deleteRuns')
    const { prefix = '', olderThanMs } = options
    if (prefix !== '') checkName('prefix', prefix)
    checkCount('olderThanMs', olderThanMs, 0)
    await this.#engine.versions.require('deleteRuns', this.#engine.deadline({}))
    for (let count = 0; ;) {
      const answer = (await this.#engine.propose('orders', { type: 'delete', prefix, olderThanMs })) as Deleted
      count += answer.count
      if (!answer.hasMore) return count
    }
  }

  /** Claims the job. Resolves with null if another process has claimed it. */
  async #claim(key: string, { forMs, [RESERVED]: isReserved }: OnceOptions): Promise<Claim | null> {
    const { liveness, node } = this.#engine
    const left = this.#engine.deadline({ timeoutMs: longestWaitMs(forMs) })
    for (;;) {
      const { process } = await liveness.admitted(left())
      if (await this.#isStillTaken(key, left())) return null
      this.#lastTicket += 1
      const ticket = this.#lastTicket
      try {
        const command = { type: 'claim', key, ticket, by: node.id, forMs, ...(isReserved && { isReserved }) } as const
        const answer = await this.#engine.proposeIn(process, 'orders', command, left())
        if (answer?.type === 'taken') return null
        if (answer?.type === 'full' && answer.limit === 'memory') throw fullError('memory')
        if (answer?.type === 'full') throw new RaftError('RAFT_OVERLOADED', TOO_MANY_KEYS)
        // A null result means that this process's registration ended before the claim was applied, so nothing was
        // claimed. Try again.
        if (answer?.type !== 'claimed') continue
        // Check again, because the replicated clock may have jumped at the claim's own log entry and expired the
        // previous claim early.
        if (await this.#isStillTaken(key, left(), answer.token)) {
          await this.#engine.release(process, 'orders', { type: 'withdraw', key, ticket })
          return null
        }
        // `begin` returns null if the cluster declared this process dead before the job could start. Another process
        // may have run the job since.
        const begin = (): Claim | null | undefined => {
          const onceJob = this.#engine.state.parts.orders.get(key)
          if (onceJob?.process !== process || onceJob.ticket !== ticket || onceJob.outcome !== 'running') return null
          return liveness.lease.isValid ? this.#begin({ key, process, ticket, token: answer.token, forMs }) : undefined
        }
        const claim = await liveness.waiters.until(begin, { ...left(), what: 'the cluster to answer this process' })
        if (claim !== null) return claim
      } catch (error) {
        // The task never started, so withdraw the claim for other processes.
        void this.#engine.release(process, 'orders', { type: 'withdraw', key, ticket })
        throw error
      }
    }
  }

  /** Resolves with true if the job's previous claim expired early, only because the replicated clock jumped forward. */
  #isStillTaken(key: string, call: CallOptions, ownToken?: number): Promise<boolean> {
    const { liveness, jumps } = this.#engine
    const what = 'the other processes to show whether log time has jumped correctly'
    return liveness.waiters.until(() => jumps.isTaken(key, ownToken), { ...call, what, topic: jumps })
  }

  #begin({ key, process, ticket, token, forMs }: Begun): Claim {
    const { liveness, clock } = this.#engine
    let until = clock.now() + forMs
    const stop = (): void => {
      until = Number.POSITIVE_INFINITY
      timer.cancel()
    }
    const abortIfExpired = (): void => {
      if (clock.now() < until) return
      stop()
      abort.abort(new RaftError('RAFT_TIMEOUT', "the job's forMs has expired: another process may run it"))
      // Report the job as failed. Until this command is applied, no other process may run the job, even if the claim
      // has expired on the replicated clock.
      void this.#engine.release(process, 'orders', { type: 'finish', key, ticket, isDone: false })
    }
    const abort = liveness.lease.controller(abortIfExpired)
    const forget = liveness.lease.hold((reason) => abort.abort(reason))
    const timer: Timer = clock.schedule(until, abortIfExpired)
    const end = (): void => {
      forget()
      stop()
      unwatchAbort(liveness.closeSignal, stop)
    }
    // Cancel the timer on close, so that a task that never finishes doesn't keep the program alive.
    watchAbort(liveness.closeSignal, stop)
    return { process, ticket, held: { token, signal: abort.signal }, end }
  }
}

/**
 * Returns how long a `once` call waits for the cluster.
 * @throws RaftError RAFT_INVALID_OPTION
 */
export function longestWaitMs(forMs: number): number {
  if (!(typeof forMs === 'number' && forMs > 0 && Number.isFinite(forMs))) {
    refuse(`forMs is ${show(forMs)}: use a number of ms above 0, for how long no other process may run the job`)
  }
  return Math.max(CALL_TIMEOUT_MS, Math.min(forMs, LONGEST_WAIT_MS))
}
