// Jobs that run once per key: who has taken each, until when nobody else may, and how it went. A job that is no longer
// running expires by log time, because the caller specified a time. Nothing has to happen at that point, so there are
// no ticks for it.
import type { StateEmitter } from './events.js'
import { Fingerprint } from './fingerprint.js'
import type { PartContext, Incarnation, StatePart } from './part.js'

export type OnceCommand =
  /** `ticket` is a number that the process never used before, `by` its id. */
  | {
      readonly type: 'claim'
      readonly key: string
      readonly ticket: number
      readonly by: string
      readonly forMs: number
    }
  /** The task has ended. */
  | { readonly type: 'finish'; readonly key: string; readonly ticket: number; readonly isDone: boolean }
  /** The task never began: others may take the job. */
  | { readonly type: 'withdraw'; readonly key: string; readonly ticket: number }

export type OnceAnswer =
  | { readonly type: 'claimed'; readonly token: number }
  | { readonly type: 'taken' | 'full' | 'noted' }

/** `broken`: its process ended while it ran, or took the job and never got to begin it. */
type OrderOutcome = 'running' | 'done' | 'failed' | 'broken'

export interface OnceJob {
  readonly key: string
  readonly process: Incarnation
  readonly ticket: number
  readonly by: string
  readonly token: number
  /** In log time. */
  readonly claimedAt: number
  readonly until: number
  readonly outcome: OrderOutcome
}

const MAX_ORDERS = 100_000
/** Number checked at each claim, and when there are too many: expired jobs are forgotten. */
const SWEPT = 2
const SWEPT_WHEN_FULL = 64

export class OnceJobs implements StatePart<OnceCommand, OnceAnswer> {
  /** The most recently checked come last. */
  readonly #orders = new Map<string, OnceJob>()
  /** Keys of the jobs that run. */
  readonly #running = new Map<Incarnation, Set<string>>()
  readonly #fingerprint = new Fingerprint()
  readonly #tell: StateEmitter['tell']

  constructor(tell: StateEmitter['tell']) {
    this.#tell = tell
  }

  /** May return an expired job. */
  get(key: string): OnceJob | undefined {
    return this.#orders.get(key)
  }

  get digest(): string {
    return `${this.#orders.size}/${this.#fingerprint.text}`
  }

  apply(command: OnceCommand, process: Incarnation, context: PartContext): OnceAnswer {
    if (command.type === 'claim') return this.#claim(command, process, context)
    const order = this.#orders.get(command.key)
    // After `until` somebody else may have it.
    if (order?.process !== process || order.ticket !== command.ticket) return { type: 'noted' }
    if (command.type === 'withdraw') {
      this.#delete(order)
      this.#tell('withdrawn', order.key, order.token)
    } else this.#put({ ...order, outcome: command.isDone ? 'done' : 'failed' })
    return { type: 'noted' }
  }

  processEnded(process: Incarnation): void {
    for (const key of [...(this.#running.get(process) ?? [])]) {
      const order = this.#orders.get(key)
      if (order !== undefined) this.#put({ ...order, outcome: 'broken' })
    }
  }

  nextDue(): null {
    return null
  }

  takeDue(): void {}

  save(): readonly OnceJob[] {
    return [...this.#orders.values()]
  }

  load(record: object): void {
    this.#put(record as OnceJob)
  }

  #claim(
    { key, ticket, by, forMs }: Extract<OnceCommand, { readonly type: 'claim' }>,
    process: Incarnation,
    context: PartContext,
  ): OnceAnswer {
    const { timestamp } = context
    this.#sweep(SWEPT, timestamp)
    const before = this.#orders.get(key)
    // It asks again, because it had no answer.
    if (before?.process === process && before.ticket === ticket) return { type: 'claimed', token: before.token }
    // Log time may have jumped: only the process that runs it, or the end of that process, says that it is over.
    const isTaken = before?.outcome === 'running' || (before !== undefined && timestamp < before.until)
    if (isTaken) return { type: 'taken' }
    if (before !== undefined) this.#delete(before)
    if (this.#orders.size >= MAX_ORDERS) this.#sweep(SWEPT_WHEN_FULL, timestamp)
    if (this.#orders.size >= MAX_ORDERS) return { type: 'full' }
    const times = { claimedAt: timestamp, until: timestamp + forMs }
    const token = context.nextToken()
    this.#put({ key, process, ticket, by, token, ...times, outcome: 'running' })
    return { type: 'claimed', token }
  }

  #sweep(count: number, timestamp: number): void {
    for (let left = Math.min(count, this.#orders.size); left > 0; left--) {
      const [first] = this.#orders.values()
      if (first === undefined) return
      this.#orders.delete(first.key)
      this.#orders.set(first.key, first)
      if (first.until <= timestamp && first.outcome !== 'running') this.#delete(first)
    }
  }

  #put(order: OnceJob): void {
    const before = this.#orders.get(order.key)
    if (before !== undefined) this.#mark('remove', before)
    this.#mark('add', order)
    this.#orders.set(order.key, order)
    if (order.outcome !== 'running') this.#stopped(order)
    else {
      const running = this.#running.get(order.process)
      if (running === undefined) this.#running.set(order.process, new Set([order.key]))
      else running.add(order.key)
    }
  }

  #delete(order: OnceJob): void {
    this.#mark('remove', order)
    this.#orders.delete(order.key)
    this.#stopped(order)
  }

  #stopped({ process, key }: OnceJob): void {
    const running = this.#running.get(process)
    running?.delete(key)
    if (running?.size === 0) this.#running.delete(process)
  }

  #mark(change: 'add' | 'remove', { key, token, outcome, until }: OnceJob): void {
    this.#fingerprint[change](key, token, outcome, until)
  }
}
