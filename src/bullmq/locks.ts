// BullMQ's locks on the jobs that this process has. They are counted here, by this process's clock, so renewing one costs no entry. Only
// when nobody has renewed a lock in time does the cluster hear of it.
import type { Engine } from '../cluster/engine/engine.js'
import type { Incarnation } from '../cluster/state/part.js'
import type { BullRequest, JobName } from '../cluster/state/bullmq/commands.js'
import { type BullRun, keyOf } from '../cluster/state/bullmq/job.js'
import type { Store } from '../cluster/state/bullmq/store.js'
import type { Timer } from '../interfaces/clock.js'

/**
 * A renewal may be late by this fraction of its lock's duration: timers are late in a busy process, and a stall runs
 * the job twice.
 */
const GRACE = 0.1

interface Lock {
  /** BullMQ's. The state can't have it: a worker that waits doesn't know its next token yet. */
  readonly token: string
  readonly run: BullRun
  readonly timer: Timer
}

/** What locks need of the link that owns them. */
interface Link {
  readonly engine: Engine
  readonly store: Store
  tell(life: Incarnation, queue: string, request: BullRequest): Promise<unknown>
}

export class Locks {
  readonly #link: Link
  readonly #all = new Map<string, Lock>()

  constructor(link: Link) {
    this.#link = link
  }

  /** The run that this token is for; undefined if there is none. */
  runOf(job: JobName, token: string): BullRun | undefined {
    const lock = this.#all.get(keyOf(job))
    return lock?.token === token ? lock.run : undefined
  }

  set({ queue, id }: JobName, { token, run }: Omit<Lock, 'timer'>, durationMs: number): void {
    const { clock } = this.#link.engine
    const key = keyOf({ queue, id })
    this.#all.get(key)?.timer.cancel()
    const timer = clock.schedule(clock.now() + durationMs * (1 + GRACE), () => {
      this.#all.delete(key)
      if (this.#isCurrent({ queue, id }, run))
        void this.#link.tell(run.process, queue, { type: 'unlock', id, run: run.number })
    })
    this.#all.set(key, { token, run, timer })
  }

  /** False if the job isn't this process's any more, or if the others may have declared the process dead by now. */
  renew(job: JobName, token: string, durationMs: number): boolean {
    const run = this.runOf(job, token)
    if (run === undefined || !this.#isCurrent(job, run)) return false
    this.set(job, { token, run }, durationMs)
    return this.#link.engine.liveness.lease.isValid
  }

  /** Not a later lock on the same job. */
  release(job: JobName, run: BullRun): void {
    const key = keyOf(job)
    const lock = this.#all.get(key)
    if (lock?.run.number !== run.number) return
    lock.timer.cancel()
    this.#all.delete(key)
  }

  clear(): void {
    for (const { timer } of this.#all.values()) timer.cancel()
    this.#all.clear()
  }

  #isCurrent(job: JobName, run: BullRun): boolean {
    return this.#link.store.job(job)?.run?.number === run.number
  }
}
