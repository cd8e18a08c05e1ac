// The part of a backend that represents BullMQ's connection: the names of its queue, readiness, the stream of events,
// and the close.
import { EventEmitter } from 'node:events'
import type { StreamReadRaw, WorkerOptions } from 'bullmq'
import { checkName } from '../cluster/engine/check-name.js'
import type { BullRequest } from '../cluster/state/bullmq/commands.js'
import { BULL_LIMITS } from '../cluster/state/bullmq/limits.js'
import type { BullTable } from '../cluster/state/bullmq/table.js'
import { NUMBERS_PER_MS } from '../cluster/state/queues/limits.js'
import { RaftError } from '../errors.js'
import { LocalClient } from './client.js'
import { accepted, type Call } from './errors.js'
import { textOf, whole } from './job-json.js'
import type { Link, OutcomeOf } from './link.js'
import { guarded } from './newer-bullmq.js'

/** Events that a reader gets at once. */
const EVENTS_AT_ONCE = 1_000
/** How often a stopping worker checks whether an answer may still come, ms. */
const POLL_MS = 1_000

// biome-ignore format: a list of names
const KEYS = [
  '', 'active', 'wait', 'waiting-children', 'paused', 'id', 'delayed', 'prioritized', 'stalled-check', 'completed', 'failed', 'stalled',
  'repeat', 'limiter', 'meta', 'events', 'pc', 'marker', 'de',
]

/** A Worker's options; a Queue has some of them. */
export type BackendOptions = Omit<Partial<WorkerOptions>, 'connection'>

export class Connection extends EventEmitter {
  static {
    const versionOf = (backend: unknown): string | null => (backend as Connection).link.version
    Object.setPrototypeOf(Connection.prototype, guarded(EventEmitter.prototype, versionOf))
  }

  readonly qualifiedName: string
  readonly minimumBlockTimeout: number = 0.001
  closing: Promise<void> | undefined
  protected readonly link: Link
  protected readonly options: BackendOptions
  protected readonly prefix: string
  readonly #name: string
  #client: LocalClient | null = null
  /** The number of the event after which `$` reads. */
  #readsAfter: number | null = null
  #disconnections = 0
  #hasSaidReady = false
  /** BullMQ waits for the jobs of this worker, to close or to pause it. */
  #isStopping = false
  /** The calls of `unlessCutOff` that wait, and how each is ended. */
  readonly #unanswered = new Map<Promise<unknown>, (error: RaftError) => void>()

  /** @throws RaftError RAFT_INVALID_OPTION */
  constructor(link: Link, name: string, options: BackendOptions, isWorker = false) {
    super()
    this.link = link
    this.options = options
    this.prefix = options.prefix ?? 'bull'
    this.#name = name
    this.qualifiedName = checkName('the name of the queue with its prefix', `${this.prefix}:${name}`)
    if (isWorker) this.openClient(this.clientName(options.name ? `:w:${options.name}` : ''))
  }

  get keys(): Record<string, string> {
    return Object.fromEntries(KEYS.map((key) => [key, this.toKey(key)]))
  }

  toKey(type: string): string {
    return `${this.qualifiedName}:${type}`
  }

  /** Both a prefix and an id may have colons: where the queue ends shows only in the state. */
  parseNodeKey(key: string): { prefix: string; queueName: string; id: string } {
    const colons = [...key.matchAll(/:/g)].map(({ index }) => index)
    const found = colons.find((at) => this.link.store.job({ queue: key.slice(0, at), id: key.slice(at + 1) }))
    const end = found ?? colons.at(-1) ?? 0
    const start = key.lastIndexOf(':', end - 1)
    return { prefix: key.slice(0, Math.max(0, start)), queueName: key.slice(start + 1, end), id: key.slice(end + 1) }
  }

  clientName(suffix = ''): string {
    return `${this.prefix}:${Buffer.from(this.#name).toString('base64')}${suffix}`
  }

  /** A Worker and a QueueEvents wait for as long as it takes, and emit `error` meanwhile. */
  async waitUntilReady(): Promise<void> {
    if (this.#client === null) await this.link.ready()
    else if (!this.link.isReady || !this.#client.wasOpen) await this.#client.opened()
    await this.link.turn()
    if (this.#hasSaidReady) return
    this.#hasSaidReady = true
    this.emit('ready')
  }

  /** QueueEvents calls it before it reads. It gets all events from here on, also those that come before its first read. */
  async setName(name: string): Promise<void> {
    const note = (): void => void (this.#readsAfter ??= this.link.store.lastNumber)
    if (this.link.isReady) note()
    else this.link.ready().then(note, () => {})
    await this.openClient(name).opened()
    note()
  }

  async readEvents(id: string, blockTimeout: number): Promise<StreamReadRaw> {
    const { clock, liveness } = this.link.engine
    const until = blockTimeout > 0 ? clock.now() + blockTimeout : Number.POSITIVE_INFINITY
    const after = id === '$' ? (this.#readsAfter ??= this.link.store.lastNumber) : numberOfEvent(id)
    const disconnections = this.#disconnections
    await this.link.turn()
    while (disconnections === this.#disconnections && this.closing === undefined) {
      const events = this.link.store.events.after(this.qualifiedName, after, EVENTS_AT_ONCE)
      if (events.length > 0)
        return [[this.toKey('events'), events.map(({ number, fields }) => [idOfEvent(number), [...fields]])]]
      if (clock.now() >= until && !liveness.isClosed) break
      await this.link.changed(this.qualifiedName, until - clock.now())
    }
    return null
  }

  async publishEvent(fields: Record<string, string | number>): Promise<string> {
    return idOfEvent(await this.ask({ type: 'publish', fields: textsOf(fields) }))
  }

  async trimEvents(maxLength: number): Promise<number> {
    const keep = whole(maxLength)
    const count = Math.max(0, this.link.store.events.count(this.qualifiedName) - keep)
    await this.ask({ type: 'trim', keep })
    return count
  }

  async disconnect(): Promise<void> {
    this.#disconnections += 1
    this.link.wake(this.qualifiedName)
    await this.disconnectBlocking()
  }

  async disconnectBlocking(): Promise<void> {
    if (!this.#isStopping) for (const told of this.#unanswered.keys()) void this.#giveUpWhenCutOff(told)
    this.#isStopping = true
    await this.#client?.interrupt()
  }

  /** There is nothing to connect to: the next wait is enough. */
  async reconnectBlocking(): Promise<void> {
    this.#isStopping = false
  }

  /** The cluster stays open. */
  close(): Promise<void> {
    this.closing ??= (async () => {
      this.link.wake(this.qualifiedName)
      await this.#client?.close()
      this.emit('close')
    })()
    return this.closing
  }

  protected get table(): BullTable {
    return this.link.table(this.qualifiedName)
  }

  /** Made at the first call: a Queue needs one only if somebody takes a job through it. */
  protected openClient(name = ''): LocalClient {
    const { name: workerName = '', limiter, maxStalledCount = 1, concurrency } = this.options
    const cut = (text: string): string => textOf(text, BULL_LIMITS.nameLength)
    this.#client ??= new LocalClient(this.link, {
      ...{ queue: this.qualifiedName, name: cut(name), workerName: cut(workerName ?? '') },
      ...{ max: whole(Math.ceil(limiter?.max ?? 0)), durationMs: whole(Math.abs(limiter?.duration ?? 0)) },
      ...{ maxStalls: whole(maxStalledCount), concurrency: Math.max(1, whole(concurrency)) },
      onError: (error) => void (this.listenerCount('error') > 0 && this.emit('error', error)),
    })
    return this.#client
  }

  protected get ownClient(): LocalClient | null {
    return this.#client
  }

  /** @throws Error in BullMQ's form, RaftError */
  protected async ask<Request extends BullRequest>(request: Request, call?: Call): Promise<OutcomeOf<Request>> {
    const id = 'id' in request ? request.id : undefined
    return accepted(await this.link.ask(this.qualifiedName, request), { id, call: request.type, ...call })
  }

  /**
   * For commands that are retried until they succeed. Without a majority that would keep a worker from closing, so a
   * stopping worker waits only while its process has its lease. The command is still retried after that.
   * @throws RaftError RAFT_TIMEOUT
   */
  protected unlessCutOff<T>(told: Promise<T>): Promise<T> {
    return new Promise<T>((resolve, reject) => {
      this.#unanswered.set(told, reject)
      told.then(resolve, reject).then(() => this.#unanswered.delete(told), reject)
      if (this.#isStopping) void this.#giveUpWhenCutOff(told)
    })
  }

  async #giveUpWhenCutOff(told: Promise<unknown>): Promise<void> {
    const { waiters, lease } = this.link.engine.liveness
    // At least once: after a job that blocked the event loop the lease may be over although the cluster answers.
    do await waiters.settled(told, { timeoutMs: POLL_MS })
    while (this.#unanswered.has(told) && lease.isValid)
    const text = 'the worker stops without an answer from the cluster: its job may run again'
    this.#unanswered.get(told)?.(new RaftError('RAFT_TIMEOUT', text, { outcome: 'unknown' }))
  }
}

export function textsOf(fields: Record<string, string | number>): readonly (readonly [string, string])[] {
  return Object.entries(fields).map(([name, value]) => [textOf(name), textOf(value ?? '')])
}

/** In Redis's format: ms, and a count within that ms. */
function idOfEvent(number: number): string {
  return `${Math.floor(number / NUMBERS_PER_MS)}-${number % NUMBERS_PER_MS}`
}

function numberOfEvent(id: string): number {
  const [ms, count] = String(id).split('-')
  return whole(ms) * NUMBERS_PER_MS + Math.min(whole(count), NUMBERS_PER_MS - 1)
}
