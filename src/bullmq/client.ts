// The local side of a BullMQ Worker or QueueEvents that is registered with the cluster. A BullMQ worker fetches jobs
// one by one, and each fetch would cost a log entry. Instead, an idle worker advertises its capacity once, the entry
// that adds a job also assigns it, and the job is buffered here until BullMQ fetches it. Jobs that BullMQ doesn't fetch
// are returned to the queue.
import type { Incarnation } from '../cluster/state/part.js'
import type { ClientPlan } from '../cluster/state/bullmq/commands.js'
import type { BullJob } from '../cluster/state/bullmq/job.js'
import { BULL_LIMITS } from '../cluster/state/bullmq/limits.js'
import type { Client } from '../cluster/state/bullmq/table.js'
import type { Timer } from '../interfaces/clock.js'
import { accepted } from './errors.js'
import { dateNow, type Link, type Listener } from './link.js'

/**
 * How long an assigned job stays buffered before it is returned to the queue, in ms. A worker that hasn't fetched the
 * job by then is paused or has lowered its concurrency.
 */
const UNFETCHED_TIMEOUT_MS = 250
/**
 * When a delayed job is due, the worker whose turn is next requests it. The other workers act as a backup, and wait
 * this much longer, in ms.
 */
const STANDBY_DELAY_MS = 250
/** How often the wall clock is polled while a job is delayed, in ms, because the clock may be adjusted. */
const DATE_POLL_MS = 1_000
const RETRY_MS = 1_000
/** How long pausing or closing a worker waits for the cluster to acknowledge it, in ms. */
const ACK_TIMEOUT_MS = 2_000

export interface ClientOptions extends Omit<ClientPlan, 'client'> {
  readonly queue: string
  readonly concurrency: number
  /** Called with the error each time that registering with the cluster fails. */
  readonly onError: (error: unknown) => void
}

export class LocalClient implements Listener {
  readonly number: number
  readonly #link: Link
  readonly #options: ClientOptions
  /** Jobs assigned to this client but not yet started, keyed by run number. */
  readonly #inbox = new Map<number, { readonly job: BullJob; readonly since: number }>()
  #timer: Timer | null = null
  #incarnation: Incarnation | null = null
  #opening: Promise<void> | null = null
  /** Highest run number assigned to this client. */
  #lastRun = 0
  /**
   * Estimated capacity of the worker. BullMQ doesn't notify a backend when `concurrency` changes, so the estimate drops
   * when jobs go unfetched and grows when the worker requests more.
   */
  #capacity: number
  #offering: Promise<void> | null = null
  /**
   * The time until a job may start, in ms. If set, the next `take` call returns this value without contacting the
   * cluster.
   */
  #cachedDelayMs: number | null = null
  #waitCount = 0
  /** Resolvers of the pending `take` calls. */
  readonly #takes = new Set<(limitedMs: number) => void>()
  #isStopping = false
  #interruptions = 0
  #isClosed = false

  constructor(link: Link, options: ClientOptions) {
    this.number = link.nextClient()
    this.#link = link
    this.#options = options
    this.#capacity = options.concurrency
    link.clients.set(this.number, this)
    void this.opened()
  }

  get isBusy(): boolean {
    return !this.#isClosed && (this.#registered?.runs.size ?? 0) > this.#inbox.size
  }

  /** Whether this client has ever been registered with the cluster. */
  get wasOpen(): boolean {
    return this.#incarnation !== null && (this.#opening === null || this.#lastRun > 0)
  }

  /**
   * Resolves when the cluster has registered this client under the process's current registration, or when the client
   * or the cluster closes.
   */
  async opened(): Promise<void> {
    if (this.#registered !== undefined) return
    this.#opening ??= this.#open().finally(() => (this.#opening = null))
    await this.#opening
  }

  onAssigned(job: BullJob): void {
    const { run } = job
    if (run?.process !== this.#incarnation || run.number <= this.#lastRun) return
    this.#lastRun = run.number
    this.#inbox.set(run.number, { job, since: this.#link.engine.clock.now() })
    this.#watchInbox()
  }

  resync(): void {
    const own = this.#registered
    if (own === undefined) return void this.opened()
    for (const [, id] of [...own.runs].sort(([one], [other]) => one - other)) {
      const job = own.table.jobs.get(id)
      if (job !== undefined) this.onAssigned(job)
    }
  }

  /** Removes the next assigned job from the buffer and returns its current state. */
  pick(): BullJob | undefined {
    if (!this.#canStartJob) return undefined
    for (const [number, { job }] of this.#inbox) {
      this.#inbox.delete(number)
      const current = this.#link.store.job(job)
      if (current?.run?.number === number) return current
    }
    return undefined
  }

  /**
   * Fetches a job into the local buffer, if one can start, so that `pick` can return it. Resolves with the remaining
   * rate-limit delay, in ms.
   */
  async take(): Promise<number> {
    const held = this.#cachedDelayMs
    this.#cachedDelayMs = null
    if (held === 0) return 0
    if (this.#inbox.size > 0 && this.#canStartJob) return 0
    if (held !== null) return held
    return new Promise((resolve, reject) => {
      this.#takes.add(resolve)
      this.#take()
        .finally(() => this.#takes.delete(resolve))
        .then(resolve, reject)
    })
  }

  /**
   * Called when a finished job frees one of the worker's slots. A worker normally fetches its next job in the same
   * event-loop turn. If it doesn't (it is paused or processes jobs manually), the cluster is told to stop assigning
   * jobs to it.
   */
  expectFetch(): void {
    this.#link.first(() => {
      const own = this.#registered
      const isAsked = this.#waitCount + this.#takes.size + this.#inbox.size > 0
      if (!isAsked && own !== undefined && own.runs.size < own.room) void this.#releaseCapacity()
    })
  }

  /** Resolves with true when `take` has something to return, or with false after `timeoutMs`. */
  async wait(timeoutMs: number): Promise<boolean> {
    const { clock } = this.#link.engine
    const until = clock.now() + timeoutMs
    const interruptions = this.#interruptions
    this.#waitCount += 1
    try {
      await this.#link.nextTurn()
      while (interruptions === this.#interruptions && !this.#isClosed) {
        if (!this.#link.isClosing) {
          if ((this.#inbox.size > 0 && this.#canStartJob) || this.#cachedDelayMs !== null) return true
          if (clock.now() >= until) return false
        }
        const pollDelayMs = this.#link.isClosing
          ? Number.POSITIVE_INFINITY
          : Math.min(this.#offer(), until - clock.now())
        await this.#link.changed(this.#options.queue, pollDelayMs)
      }
      return false
    } finally {
      this.#waitCount -= 1
    }
  }

  /**
   * Lowers the estimate of the worker's concurrency to 1. Called when the worker finishes a job without asking for the
   * next one.
   */
  reduceCapacity(): void {
    this.#capacity = 1
  }

  /**
   * Aborts the worker's pending `wait` for a job. BullMQ fetches a job after every wait, so the fetch that follows an
   * aborted wait must return nothing.
   */
  async interrupt(): Promise<void> {
    if (this.#waitCount > 0 && !this.#isClosed && (this.#offering !== null || this.#inbox.size > 0)) {
      await this.#acceptInFlightJob()
    }
    this.#interruptions += 1
    if (this.#waitCount > 0) this.#cachedDelayMs = 0
    this.#link.wake(this.#options.queue)
    // BullMQ awaits pending `take` calls before it closes a worker, and without a quorum they would never settle.
    for (const end of this.#takes) void this.#link.engine.liveness.waiters.pause(ACK_TIMEOUT_MS).then(() => end(0))
    await this.withdraw()
  }

  /** Stops job assignment until the worker fetches again, and returns the jobs that haven't started to the queue. */
  async withdraw(): Promise<void> {
    await this.#link.engine.liveness.waiters.settled(this.#releaseCapacity(), { timeoutMs: ACK_TIMEOUT_MS })
  }

  /** Closes the client. Jobs that have started stay assigned to it until their locks expire. */
  async close(): Promise<void> {
    this.#isClosed = true
    await this.interrupt()
  }

  /**
   * Before a waiting worker stops, lets it run a job that is already on its way to it, as Redis would. If a job
   * scheduler's job went back to the queue instead, the scheduler's next job wouldn't be created.
   */
  async #acceptInFlightJob(): Promise<void> {
    this.#isStopping = true
    await this.#link.engine.liveness.waiters.settled(Promise.resolve(this.#offering), { timeoutMs: ACK_TIMEOUT_MS })
    // Wait two event-loop turns: the worker's `wait` call returns in the first, and the worker has picked up the job by
    // the second.
    await this.#link.nextTurn()
    await this.#link.nextTurn()
    this.#isStopping = false
  }

  get #registered(): Client | undefined {
    return this.#incarnation === null ? undefined : this.#link.store.clients.get(this.#incarnation, this.number)
  }

  /**
   * Whether a job may start. False while closing, and without a valid lease, because the cluster may then declare this
   * process dead.
   */
  get #canStartJob(): boolean {
    return !this.#link.isClosing && this.#link.engine.liveness.lease.isValid
  }

  async #take(): Promise<number> {
    await this.opened()
    const own = this.#registered
    if (own === undefined) return this.#requestJobs()
    const { size } = own.runs
    // A worker with concurrency above 1 is about to fetch a job for each slot, so advertise its full capacity now.
    if (size >= own.room) return this.#requestJobs(this.#capacity > Math.max(1, size) ? this.#capacity : undefined)
    if (this.#dueInMs(own) <= 0) return this.#requestJobs(own.room)
    // The worker has spare capacity, so any runnable job is assigned to it without a request.
    await this.#link.nextTurn()
    return 0
  }

  async #open(): Promise<void> {
    const { queue, name, workerName, maxStalls, max, durationMs, onError } = this.#options
    const { liveness } = this.#link.engine
    const request = { type: 'open', client: this.number, name, workerName, maxStalls, max, durationMs } as const
    while (this.#registered === undefined && !this.#isClosed && !liveness.isClosed) {
      try {
        await this.#link.ready()
        const { process } = await liveness.registered({ timeoutMs: Number.POSITIVE_INFINITY })
        if (this.#isClosed) return
        this.#incarnation = process
        accepted(await this.#link.proposeUntilApplied(process, queue, request), { call: 'open' })
      } catch (error) {
        if (!this.#isClosed && !liveness.isClosed) onError(error)
        await liveness.waiters.pause(RETRY_MS)
      }
    }
  }

  async #requestJobs(room?: number): Promise<number> {
    if (this.#incarnation === null || this.#isClosed || this.#link.isClosing) return this.#link.nextTurn().then(() => 0)
    const outcome = await this.#link.proposeUntilApplied(this.#incarnation, this.#options.queue, {
      type: 'take',
      client: this.number,
      room,
    })
    return typeof outcome === 'number' ? outcome : 0
  }

  /**
   * If necessary, advertises spare capacity or requests a delayed job that is due. Returns the delay until the next
   * check, in ms.
   */
  #offer(): number {
    const own = this.#registered
    const isOccupied = this.#offering !== null || this.#inbox.size > 0 || this.#isStopping
    if (own === undefined || isOccupied || own.runs.size >= BULL_LIMITS.jobsOfWorker) {
      return Number.POSITIVE_INFINITY
    }
    const inMs = this.#dueInMs(own) + (own.table.free.first === own ? 0 : STANDBY_DELAY_MS)
    if (own.runs.size < own.room && inMs > 0) return Number.isFinite(inMs) ? Math.min(inMs, DATE_POLL_MS) : inMs
    this.#capacity = Math.max(this.#capacity, own.runs.size + 1)
    const interruptions = this.#interruptions
    this.#offering = this.#requestJobs(this.#capacity).then((limitedMs) => {
      this.#offering = null
      if (limitedMs > 0 && this.#waitCount > 0 && interruptions === this.#interruptions) this.#cachedDelayMs = limitedMs
      this.#link.wake(this.#options.queue)
    })
    return Number.POSITIVE_INFINITY
  }

  #dueInMs({ table }: Client): number {
    return (table.stages.delayed.first?.rank ?? Number.POSITIVE_INFINITY) - dateNow()
  }

  #watchInbox(): void {
    const { clock, liveness } = this.#link.engine
    const [oldest] = this.#inbox.values()
    if (this.#timer !== null || oldest === undefined || liveness.isClosed) return
    this.#timer = clock.schedule(oldest.since + UNFETCHED_TIMEOUT_MS, () => void this.#releaseIfUnfetched(oldest.job))
  }

  async #releaseIfUnfetched({ run }: BullJob): Promise<void> {
    // If the event loop was blocked, give the worker a chance to fetch the job first.
    await this.#link.nextTurn()
    this.#timer = null
    if (!this.#inbox.has(run?.number ?? 0)) return this.#watchInbox()
    this.reduceCapacity()
    await this.#releaseCapacity()
  }

  /**
   * Sends a `rest` command, which withdraws the capacity and returns the buffered jobs. More jobs may be assigned
   * before the command is applied, so this can take two log entries.
   */
  async #releaseCapacity(): Promise<void> {
    const incarnation = this.#incarnation
    const closes = this.#isClosed
    const isNeeded = closes || this.#offering !== null || (this.#registered?.room ?? 0) > 0 || this.#inbox.size > 0
    for (let isFirst = true; incarnation !== null && isNeeded && (isFirst || this.#inbox.size > 0); isFirst = false) {
      const runs = [...this.#inbox.keys()]
      this.#inbox.clear()
      await this.#link.proposeUntilApplied(incarnation, this.#options.queue, {
        type: 'rest',
        client: this.number,
        runs,
        closes,
      })
      // Stop returning jobs to the queue if the worker is waiting for jobs again, because it will fetch the buffered
      // ones.
      if (this.#waitCount > 0 && !this.#isClosed && !this.#link.isClosing) break
    }
    if (closes) this.#link.clients.delete(this.number)
  }
}
