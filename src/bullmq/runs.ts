// The part of a backend that workers call: to get a job, to keep its lock, and to say how its run ended.
import type { JobJson, KeepJobs, MinimalJob, MoveToDelayedOpts, MoveToWaitingChildrenOpts, RetryJobOpts } from 'bullmq'
import type { BullRequest, EndStage, Finish, OfRun } from '../cluster/state/bullmq/commands.js'
import { isRaftError } from '../errors.js'
import { accepted } from './errors.js'
import { Getters } from './getters.js'
import { failureOf, jsonOf, reasonOf, textOf, whole } from './job-json.js'
import { dateNow } from './link.js'

/** BullMQ's token for a caller that ends a run regardless of who holds its lock. */
const ANY_TOKEN = '0'
/** BullMQ's default. */
const LOCK_MS = 30_000
/** Stalls that a worker remembers until its next check. Further ones are only in the stream of events. */
const MAX_ORPHANS = 10_000

/**
 * The job, its id, for how long the rate limit holds jobs back, and when a delayed one is due: the backend handles that
 * itself.
 */
type NextJob = [job: JobJson | null, id: string | 0, limitedMs: number, dueAt: 0]
type Keep = boolean | number | KeepJobs | undefined
type Finished = Promise<{ result: NextJob | []; finishedOn: number }>
type Failure = Record<string, unknown>

interface Ending {
  readonly token: string
  /** As BullMQ names it. */
  readonly call: string
  /**
   * The worker takes the next job, has room for one as soon as this call returns, or continues with this job's
   * function.
   */
  readonly then: 'takes' | 'waits' | 'rests'
}

export class Runs extends Getters {
  /** Ids of jobs that this worker received after their process had ended. */
  #orphans: string[] = []

  async moveToActive(token: string): Promise<NextJob> {
    const client = this.openClient()
    return this.#next(token, await client.take())
  }

  async waitForJob(seconds: number): Promise<{ member: string; score: number } | null> {
    return (await this.openClient().wait(seconds * 1_000)) ? { member: '0', score: 0 } : null
  }

  async extendLock(id: string, token: string, durationMs: number): Promise<number> {
    return Number((await this.extendLocks([id], [token], durationMs)).length === 0)
  }

  async extendLocks(ids: string[], tokens: string[], durationMs: number): Promise<string[]> {
    const queue = this.qualifiedName
    return ids.filter((id, at) => !this.link.locks.renew({ queue, id }, tokens[at] ?? '', whole(durationMs)))
  }

  /** Costs an entry only if a lock has ended. */
  async moveStalledJobsToWait(): Promise<string[]> {
    const orphans = this.#orphans.splice(0)
    if (!this.link.isReady || this.link.isClosing || this.table.unlocked.size === 0) return orphans
    return [...orphans, ...(await this.ask({ type: 'recover', maxStalls: whole(this.options.maxStalledCount ?? 1) }))]
  }

  moveToCompleted(job: MinimalJob, result: unknown, keep: Keep, token: string, takes: boolean): Finished {
    const value = textOf(JSON.stringify(result) ?? 'null')
    return this.#finish(job, { stage: 'completed', value, ...this.#keep('completed', keep) }, { token, takes })
  }

  moveToFailed(job: MinimalJob, reason: string, keep: Keep, token: string, takes: boolean, fields?: Failure): Finished {
    const { failedReason: _, ...traces } = failureOf(fields)
    const end = { stage: 'failed', value: reasonOf(reason), ...traces, ...this.#keep('failed', keep) } as const
    return this.#finish(job, end, { token, takes })
  }

  async moveToDelayed(
    id: string,
    since: number,
    delay: number,
    token: string = ANY_TOKEN,
    options: MoveToDelayedOpts = {},
  ): Promise<NextJob | []> {
    const then = this.#then(options.fetchNext)
    const request = { type: 'delay', id, delay: whole(delay), isAttempt: !options.skipAttempt } as const
    const limitedMs = await this.#end(
      { ...request, ...failureOf(options.fieldsToUpdate) },
      { token, then, call: 'moveToDelayed' },
      whole(since),
    )
    return this.#nextAfter(then, token, limitedMs)
  }

  async retryJob(id: string, isLifo: boolean, token: string = ANY_TOKEN, options: RetryJobOpts = {}): Promise<void> {
    const request = { type: 'retry', id, isLifo: Boolean(isLifo), ...failureOf(options.fieldsToUpdate) } as const
    await this.#end(request, { token, then: 'waits', call: 'retryJob' })
    this.ownClient?.expectQuestion()
  }

  moveJobFromActiveToWait(id: string, token: string = ANY_TOKEN): Promise<number> {
    return this.#end({ type: 'return', id }, { token, then: 'rests', call: 'moveJobFromActiveToWait' })
  }

  async moveToWaitingChildren(id: string, token: string, { child }: MoveToWaitingChildrenOpts = {}): Promise<boolean> {
    const request = { type: 'await', id, child: child ? textOf(`${child.queue}:${child.id}`) : undefined } as const
    return (await this.#end(request, { token, then: 'rests', call: 'moveToWaitingChildren' })) === 1
  }

  async #finish(
    job: MinimalJob,
    end: Omit<Finish, 'type' | 'id' | 'attempts'>,
    { token, takes }: { readonly token: string; readonly takes: boolean },
  ): Finished {
    const [then, finishedOn, points] = [this.#then(takes), dateNow(), whole(this.options.metrics?.maxDataPoints)]
    if (!takes) this.ownClient?.hasLessRoom()
    const request = { type: 'finish', id: String(job.id), attempts: whole(job.opts.attempts), ...end } as const
    const limitedMs = await this.#end(
      { ...request, ...(points > 0 && { points }) },
      { token, then, call: 'moveToFinished' },
      finishedOn,
    )
    return { result: this.#nextAfter(then, token, limitedMs), finishedOn }
  }

  #nextAfter(then: Ending['then'], token: string, limitedMs: number): NextJob | [] {
    const next = then === 'takes' ? this.#next(token, limitedMs) : null
    if (next?.[0] === null) this.ownClient?.expectQuestion()
    return next !== null && (next[0] !== null || limitedMs > 0) ? next : []
  }

  #then(takes: boolean | undefined): Ending['then'] {
    return takes && this.closing === undefined && !this.link.isClosing ? 'takes' : 'rests'
  }

  /** With the lock it is retried until the cluster has heard it: the job would run again otherwise. */
  async #end(request: BullRequest & OfRun, { token, call, then }: Ending, now = dateNow()): Promise<number> {
    const job = { queue: this.qualifiedName, id: String(request.id) }
    const run = this.link.locks.runOf(job, token)
    const taker = then === 'takes' ? this.openClient() : null
    if (taker?.wasOpen === false) await taker.opened()
    const command = {
      ...{ ...request, id: job.id, now },
      ...(token !== ANY_TOKEN && { run: run?.number ?? 0 }),
      ...(taker !== null && { next: taker.number }),
      ...(then === 'rests' && { rests: true }),
    }
    const told = run === undefined ? this.link.ask(job.queue, command) : this.link.tell(run.process, job.queue, command)
    const answer = await this.unlessCutOff(told).catch((error: unknown) => {
      // BullMQ now fails the job with this error. Without the lock that can't take the place of the result, which is still on its way.
      if (run !== undefined && isRaftError(error, 'RAFT_TIMEOUT')) this.link.locks.release(job, run)
      throw error
    })
    const outcome = accepted(answer ?? { refused: 'noLock' }, { id: job.id, call, stage: 'active' }) as number
    if (run !== undefined && (request.type !== 'await' || outcome === 1)) this.link.locks.release(job, run)
    return outcome
  }

  #next(token: string, limitedMs: number): NextJob {
    const job = this.ownClient?.pick()
    if (!job?.run) return [null, 0, limitedMs, 0]
    this.link.locks.set(job, { token, run: job.run }, whole(this.options.lockDuration ?? LOCK_MS))
    if (job.isOrphan && !this.options.skipStalledCheck && this.#orphans.length < MAX_ORPHANS) this.#orphans.push(job.id)
    return [jsonOf(job), job.id, 0, 0]
  }

  /** The option of the job, or else that of the worker. */
  #keep(stage: EndStage, ofJob: Keep): Pick<Finish, 'keepCount' | 'keepMs' | 'keepLimit'> {
    const keep = ofJob ?? (stage === 'completed' ? this.options.removeOnComplete : this.options.removeOnFail) ?? false
    if (typeof keep === 'boolean') return keep ? { keepCount: 0 } : {}
    const { count, age, limit }: { count?: number; age?: number; limit?: number } =
      typeof keep === 'object' ? keep : { count: keep }
    return {
      ...(typeof count === 'number' && count >= 0 && { keepCount: whole(count) }),
      ...(typeof age === 'number' && { keepMs: whole(age * 1_000) }),
      ...(typeof limit === 'number' && { keepLimit: whole(limit) }),
    }
  }
}
