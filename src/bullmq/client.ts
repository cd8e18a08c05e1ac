// A worker or a reader of events, as the cluster knows it. BullMQ's worker asks for one job after the other, and each
// request would be an entry. So a worker that waits says once how much room it has, the entry that adds a job assigns
// it, and the job is held here until BullMQ asks. What BullMQ doesn't ask for is given back.
import type { Incarnation } from '../cluster/state/part.js'
import type { ClientPlan } from '../cluster/state/bullmq/commands.js'
import type { BullJob } from '../cluster/state/bullmq/job.js'
import { BULL_LIMITS } from '../cluster/state/bullmq/limits.js'
import type { Client } from '../cluster/state/bullmq/table.js'
import type { Timer } from '../interfaces/clock.js'
import { accepted } from './errors.js'
import { dateNow, type Link, type Listener } from './link.js'

/** A job that is held here this long is returned, ms: the worker is paused, or has less room than it had. */
const UNASKED_MS = 250
/** The worker that is next asks for a delayed job when it is due, and the others that much later, ms. */
const SECOND_MS = 250
/** While a job is delayed the date is read this often, because the clock may be changed, ms. */
const DATE_LOOK_MS = 1_000
const RETRY_MS = 1_000
/** How long a pause or a close of a worker waits for the cluster to hear of it, ms. */
const TELL_MS = 2_000

export interface ClientOptions extends Omit<ClientPlan, 'client'> {
  readonly queue: string
  readonly concurrency: number
  /** Why it hasn't reached the cluster yet. */
  readonly onError: (error: unknown) => void
}

export class LocalClient implements Listener {
  readonly number: number
  readonly #link: Link
  readonly #options: ClientOptions
  /** Given and not begun, by the numbers of their runs. */
  readonly #inbox = new Map<number, { readonly job: BullJob; readonly since: number }>()
  #timer: Timer | null = null
  #life: Incarnation | null = null
  #opening: Promise<void> | null = null
  /** The greatest number of a run that it was given. */
  #lastRun = 0
  /**
   * BullMQ doesn't notify a backend when `concurrency` changes: this falls when jobs are left over, and grows when the
   * worker asks for more.
   */
  #room: number
  #offering: Promise<void> | null = null
  /** What the next `take` answers without asking: the time until a job may start, ms. */
  #held: number | null = null
  #waits = 0
  /** Each ends a call of `take`. */
  readonly #takes = new Set<(limitedMs: number) => void>()
  #isStopping = false
  #interruptions = 0
  #isClosed = false

  constructor(link: Link, options: ClientOptions) {
    this.number = link.nextClient()
    this.#link = link
    this.#options = options
    this.#room = options.concurrency
    link.clients.set(this.number, this)
    void this.opened()
  }

  get isBusy(): boolean {
    return !this.#isClosed && (this.#own?.runs.size ?? 0) > this.#inbox.size
  }

  /** Whether the cluster has ever known it. */
  get wasOpen(): boolean {
    return this.#life !== null && (this.#opening === null || this.#lastRun > 0)
  }

  /** Resolves when the cluster knows it in this life of the process, or when either is closed. */
  async opened(): Promise<void> {
    if (this.#own !== undefined) return
    this.#opening ??= this.#open().finally(() => (this.#opening = null))
    await this.#opening
  }

  given(job: BullJob): void {
    const { run } = job
    if (run?.process !== this.#life || run.number <= this.#lastRun) return
    this.#lastRun = run.number
    this.#inbox.set(run.number, { job, since: this.#link.engine.clock.now() })
    this.#watchInbox()
  }

  lookAgain(): void {
    const own = this.#own
    if (own === undefined) return void this.opened()
    for (const [, id] of [...own.runs].sort(([one], [other]) => one - other)) {
      const job = own.table.jobs.get(id)
      if (job !== undefined) this.given(job)
    }
  }

  /** A job that was given to it, as it is now. */
  pick(): BullJob | undefined {
    if (!this.#mayBegin) return undefined
    for (const [number, { job }] of this.#inbox) {
      this.#inbox.delete(number)
      const current = this.#link.store.job(job)
      if (current?.run?.number === number) return current
    }
    return undefined
  }

  /**
   * Ensures that `pick` finds a job if one may begin. Resolves with the time for which the rate limit holds jobs back,
   * ms.
   */
  async take(): Promise<number> {
    const held = this.#held
    this.#held = null
    if (held === 0) return 0
    if (this.#inbox.size > 0 && this.#mayBegin) return 0
    if (held !== null) return held
    return new Promise((resolve, reject) => {
      this.#takes.add(resolve)
      this.#take()
        .finally(() => this.#takes.delete(resolve))
        .then(resolve, reject)
    })
  }

  /** A run has ended and left room. A worker asks for more in the same turn, unless it was paused, or is driven by hand. */
  expectQuestion(): void {
    this.#link.first(() => {
      const own = this.#own
      const isAsked = this.#waits + this.#takes.size + this.#inbox.size > 0
      if (!isAsked && own !== undefined && own.runs.size < own.room) void this.#rest()
    })
  }

  /** Resolves with true when `take` has news, and with false after that time. */
  async wait(timeoutMs: number): Promise<boolean> {
    const { clock } = this.#link.engine
    const [until, interruptions] = [clock.now() + timeoutMs, this.#interruptions]
    this.#waits += 1
    try {
      await this.#link.turn()
      while (interruptions === this.#interruptions && !this.#isClosed) {
        if (!this.#link.isClosing) {
          if ((this.#inbox.size > 0 && this.#mayBegin) || this.#held !== null) return true
          if (clock.now() >= until) return false
        }
        const lookInMs = this.#link.isClosing ? Number.POSITIVE_INFINITY : Math.min(this.#offer(), until - clock.now())
        await this.#link.changed(this.#options.queue, lookInMs)
      }
      return false
    } finally {
      this.#waits -= 1
    }
  }

  /** The worker has said that it wants no further job in place of one that ends. */
  hasLessRoom(): void {
    this.#room = 1
  }

  /** Ends `wait`. BullMQ asks for a job after each wait, which it then must not get. */
  async interrupt(): Promise<void> {
    if (this.#waits > 0 && !this.#isClosed && (this.#offering !== null || this.#inbox.size > 0)) await this.#lastJob()
    this.#interruptions += 1
    if (this.#waits > 0) this.#held = 0
    this.#link.wake(this.#options.queue)
    // BullMQ waits for them before it closes a worker, and without a majority they would never end.
    for (const end of this.#takes) void this.#link.engine.liveness.waiters.pause(TELL_MS).then(() => end(0))
    await this.withdraw()
  }

  /** It is given no more jobs until it asks, and gives back those that haven't begun. */
  async withdraw(): Promise<void> {
    await this.#link.engine.liveness.waiters.settled(this.#rest(), { timeoutMs: TELL_MS })
  }

  /** The jobs that have begun stay its own until their locks end. */
  async close(): Promise<void> {
    this.#isClosed = true
    await this.interrupt()
  }

  /**
   * A job that is on its way to a wait still runs, as with Redis. If returned, a scheduler's job would lack its
   * successor.
   */
  async #lastJob(): Promise<void> {
    this.#isStopping = true
    await this.#link.engine.liveness.waiters.settled(Promise.resolve(this.#offering), { timeoutMs: TELL_MS })
    // One turn ends the wait, and by the next one the worker has picked the job.
    await this.#link.turn()
    await this.#link.turn()
    this.#isStopping = false
  }

  get #own(): Client | undefined {
    return this.#life === null ? undefined : this.#link.store.clients.get(this.#life, this.number)
  }

  /** Not while nobody answers this process: the others may declare it dead. */
  get #mayBegin(): boolean {
    return !this.#link.isClosing && this.#link.engine.liveness.lease.isValid
  }

  async #take(): Promise<number> {
    await this.opened()
    const own = this.#own
    if (own === undefined) return this.#ask()
    const { size } = own.runs
    // A worker that runs several jobs at a time is about to ask for each of them.
    if (size >= own.room) return this.#ask(this.#room > Math.max(1, size) ? this.#room : undefined)
    if (this.#dueInMs(own) <= 0) return this.#ask(own.room)
    // It has room, so whatever may begin is given to it anyway.
    await this.#link.turn()
    return 0
  }

  async #open(): Promise<void> {
    const { queue, name, workerName, maxStalls, max, durationMs, onError } = this.#options
    const { liveness } = this.#link.engine
    const request = { type: 'open', client: this.number, name, workerName, maxStalls, max, durationMs } as const
    while (this.#own === undefined && !this.#isClosed && !liveness.isClosed) {
      try {
        await this.#link.ready()
        const { process } = await liveness.registered({ timeoutMs: Number.POSITIVE_INFINITY })
        if (this.#isClosed) return
        this.#life = process
        accepted(await this.#link.tell(process, queue, request), { call: 'open' })
      } catch (error) {
        if (!this.#isClosed && !liveness.isClosed) onError(error)
        await liveness.waiters.pause(RETRY_MS)
      }
    }
  }

  async #ask(room?: number): Promise<number> {
    if (this.#life === null || this.#isClosed || this.#link.isClosing) return this.#link.turn().then(() => 0)
    const outcome = await this.#link.tell(this.#life, this.#options.queue, { type: 'take', client: this.number, room })
    return typeof outcome === 'number' ? outcome : 0
  }

  /** Says that it has room, or that a delayed job is due, if need be. Returns when to check again, ms. */
  #offer(): number {
    const own = this.#own
    const isOccupied = this.#offering !== null || this.#inbox.size > 0 || this.#isStopping
    if (own === undefined || isOccupied || own.runs.size >= BULL_LIMITS.jobsOfWorker) {
      return Number.POSITIVE_INFINITY
    }
    const inMs = this.#dueInMs(own) + (own.table.free.first === own ? 0 : SECOND_MS)
    if (own.runs.size < own.room && inMs > 0) return Number.isFinite(inMs) ? Math.min(inMs, DATE_LOOK_MS) : inMs
    this.#room = Math.max(this.#room, own.runs.size + 1)
    const interruptions = this.#interruptions
    this.#offering = this.#ask(this.#room).then((limitedMs) => {
      this.#offering = null
      if (limitedMs > 0 && this.#waits > 0 && interruptions === this.#interruptions) this.#held = limitedMs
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
    this.#timer = clock.schedule(oldest.since + UNASKED_MS, () => void this.#giveBackIfUnasked(oldest.job))
  }

  async #giveBackIfUnasked({ run }: BullJob): Promise<void> {
    // After the event loop was blocked, the worker gets its turn first.
    await this.#link.turn()
    this.#timer = null
    if (!this.#inbox.has(run?.number ?? 0)) return this.#watchInbox()
    this.hasLessRoom()
    await this.#rest()
  }

  /** More jobs may be given to it until the cluster has heard that, so it may take two entries. */
  async #rest(): Promise<void> {
    const life = this.#life
    const closes = this.#isClosed
    const isNeeded = closes || this.#offering !== null || (this.#own?.room ?? 0) > 0 || this.#inbox.size > 0
    for (let isFirst = true; life !== null && isNeeded && (isFirst || this.#inbox.size > 0); isFirst = false) {
      const runs = [...this.#inbox.keys()]
      this.#inbox.clear()
      await this.#link.tell(life, this.#options.queue, { type: 'rest', client: this.number, runs, closes })
      // The worker asks again: it will take them.
      if (this.#waits > 0 && !this.#isClosed && !this.#link.isClosing) break
    }
    if (closes) this.#link.clients.delete(this.number)
  }
}
