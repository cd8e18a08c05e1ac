// BullMQ's locks on the jobs assigned to this process. They are tracked locally against this process's clock, so a
// renewal costs no log entry. The cluster is notified only when a lock expires.
import type { Engine } from '../cluster/engine/engine.js'
import type { Incarnation } from '../cluster/state/part.js'
import type { BullRequest, JobName } from '../cluster/state/bullmq/commands.js'
import type { BullRun } from '../cluster/state/bullmq/job.js'
import type { Store } from '../cluster/state/bullmq/store.js'
import type { Timer } from '../interfaces/clock.js'

/**
 * Grace period for a late renewal, as a fraction of the lock duration. Timers fire late in a busy process, and a job
 * marked as stalled runs twice.
 */
const GRACE = 0.1

interface Lock {
  /**
   * BullMQ's lock token. It can't be kept in the replicated state, because a waiting worker doesn't know its next token
   * yet.
   */
  readonly token: string
  readonly run: BullRun
  readonly timer: Timer
}

/** The subset of `Link` that the locks depend on. */
interface Link {
  readonly engine: Engine
  readonly store: Store
  proposeUntilApplied(incarnation: Incarnation, queue: string, request: BullRequest): Promise<unknown>
}

export class Locks {
  readonly #link: Link
  /** By queue and job id. A combined key would have to be built and hashed three times for each job. */
  readonly #all = new Map<string, Map<string, Lock>>()

  constructor(link: Link) {
    this.#link = link
  }

  /** Returns the run that this token locks, or undefined if there is none. */
  runOf(job: JobName, token: string): BullRun | undefined {
    const lock = this.#all.get(job.queue)?.get(job.id)
    return lock?.token === token ? lock.run : undefined
  }

  set({ queue, id }: JobName, { token, run }: Omit<Lock, 'timer'>, durationMs: number): void {
    const { clock } = this.#link.engine
    const locks = this.#all.getOrInsertComputed(queue, () => new Map())
    locks.get(id)?.timer.cancel()
    const timer = clock.schedule(clock.now() + durationMs * (1 + GRACE), () => {
      this.release({ queue, id }, run)
      if (this.#isCurrent({ queue, id }, run)) {
        void this.#link.proposeUntilApplied(run.process, queue, { type: 'unlock', id, run: run.number })
      }
    })
    locks.set(id, { token, run, timer })
  }

  /**
   * Renews a lock. Returns false if this process no longer owns the job, or if the cluster may have declared the
   * process dead.
   */
  renew(job: JobName, token: string, durationMs: number): boolean {
    const run = this.runOf(job, token)
    if (run === undefined || !this.#isCurrent(job, run)) return false
    this.set(job, { token, run }, durationMs)
    return this.#link.engine.liveness.lease.isValid
  }

  /** Releases the lock of this run. A lock from a later run of the same job is kept. */
  release({ queue, id }: JobName, run: BullRun): void {
    const locks = this.#all.get(queue)
    const lock = locks?.get(id)
    if (locks === undefined || lock?.run.number !== run.number) return
    lock.timer.cancel()
    locks.delete(id)
    if (locks.size === 0) this.#all.delete(queue)
  }

  clear(): void {
    for (const locks of this.#all.values()) for (const { timer } of locks.values()) timer.cancel()
    this.#all.clear()
  }

  #isCurrent(job: JobName, run: BullRun): boolean {
    return this.#link.store.job(job)?.run?.number === run.number
  }
}
