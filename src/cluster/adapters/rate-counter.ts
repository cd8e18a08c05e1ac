// One limiter in one process. It draws blocks of numbers from the cluster's counter of a key, and gives each request the next one. A
// request may pass if its number is within the limit, so the numbers of a process that dies are lost, but never used twice.
import { RaftError } from '../../errors.js'
import { BoundedMap } from '../../node/platform/bounded-map.js'
import { show } from '../../option-checks.js'
import type { Engine } from '../engine/engine.js'
import { withCallContext } from '../engine/call-errors.js'
import { THIRD_WANTED } from '../state/cluster-state.js'
import { THIRD_VERSION } from '../state/command-schema.js'
import { type Counter, type Drawn, RATE_LIMITS, type RateAnswer, type RateCommand } from '../state/rates.js'
import { VersionGate } from '../engine/version-gate.js'
import { type Count, FallbackCounts } from './fallback-counts.js'
import { CircuitBreaker, type OutageOptions } from './circuit-breaker.js'

export interface Rule {
  /** Infinity if the caller doesn't say. */
  readonly limit: number
  readonly windowMs: number
}

/** What this process has of one window. */
interface Block {
  next: number
  last: number
  /** Numbers that it has given out. */
  used: number
  /** Requests that it refused without drawing. */
  beyond: number
  /** By its own clock, counted from when it sent the draw. */
  endsAt: number
}

interface Waiter {
  readonly rule: Rule
  readonly resolve: (count: Count) => void
  readonly reject: (error: unknown) => void
}

/** A block has up to a dozen numbers, or this fraction of the limit if that is more. */
const BLOCK = 12
const BLOCKS_IN_LIMIT = 100
const WARNING_MS = 60_000
const FOREVER = { timeoutMs: Number.POSITIVE_INFINITY }

/** What the limiters of one process share. A gate listens to the state for as long as the process runs. */
const OF_PROCESS = new WeakMap<Engine, { readonly gate: VersionGate; readonly counters: Map<string, RateCounter> }>()

export class RateCounter {
  readonly #engine: Engine
  readonly #name: string
  readonly #gate: VersionGate
  readonly #outage: CircuitBreaker
  readonly #lone: FallbackCounts
  /** By the counter in the state, so a block goes when that ends, is reset or is forgotten, and no more are kept than the state's bound. */
  readonly #blocks = new WeakMap<Readonly<Counter>, Block>()
  /** By key, while a draw is under way: the requests that arrived after it was sent. */
  readonly #lines = new Map<string, Waiter[]>()
  /** By the text of the warning. */
  readonly #warnedAt = new Map<string, number>()

  /**
   * The same one for the same arguments. Otherwise a store that is made for each request would begin at zero whenever it counts alone.
   * @throws RaftError RAFT_INVALID_OPTION
   */
  static of(engine: Engine, name: string, options: OutageOptions): RateCounter {
    const shared = OF_PROCESS.get(engine) ?? {
      gate: new VersionGate(engine, { version: THIRD_VERSION, wanted: THIRD_WANTED, what: 'rate limits' }),
      counters: new BoundedMap<string, RateCounter>(RATE_LIMITS.names),
    }
    OF_PROCESS.set(engine, shared)
    const key = `${show(options.waitMs)} ${show(options.alone)} ${name}`
    const counter = shared.counters.get(key) ?? new RateCounter(engine, shared.gate, name, options)
    shared.counters.set(key, counter)
    return counter
  }

  private constructor(engine: Engine, gate: VersionGate, name: string, options: OutageOptions) {
    this.#engine = engine
    this.#gate = gate
    this.#name = name
    this.#lone = new FallbackCounts(engine)
    const probe = async (): Promise<void> => {
      await this.#gate.opened(() => FOREVER)
      await engine.propose('rates', { type: 'refund', name, key: '', window: 0 })
    }
    this.#outage = new CircuitBreaker(options, probe, ({ message }) => {
      const fields = { limiter: name, reason: message }
      this.#warn(fields, 'A rate limit is counted in this process alone until the cluster answers')
    })
    // Now, so that the first request needn't wait for it. If this fails, that request asks again.
    this.#gate.opened(() => FOREVER).catch(() => {})
  }

  /** Counts a request. @throws RaftError as `propose` of the engine, RAFT_VERSION */
  async hit(key: string, rule: Rule): Promise<Count> {
    return (
      this.#atOnce(key, rule) ??
      new Promise((resolve, reject) => {
        const line = this.#lines.get(key)
        if (line === undefined) void this.#serve(key, [{ rule, resolve, reject }])
        else line.push({ rule, resolve, reject })
      })
    )
  }

  /** Includes the numbers that other processes have drawn and not used yet. Null outside a window. */
  async read(key: string): Promise<Count | null> {
    const { node, clock } = this.#engine
    await this.#outage.attempt(() => node.read(() => undefined, { timeoutMs: this.#outage.waitMs }))
    return this.#outage.isOn ? this.#lone.read(key, this.#known(key, clock.now())) : this.#known(key, clock.now())
  }

  /** One request doesn't count after all. Resolves with the count after that. */
  async refund(key: string): Promise<Count | null> {
    const counter = this.#counterOf(key)
    const block = counter && this.#blocks.get(counter)
    // What the cluster never counted must not be taken from its counter.
    if (block !== undefined && block.beyond > 0) block.beyond -= 1
    else if (!this.#lone.refund(key) && counter !== undefined) {
      const command = { type: 'refund', name: this.#name, key, window: counter.window } as const
      await this.#outage.attempt(() => this.#propose(command))
    }
    return this.#known(key, this.#engine.clock.now())
  }

  /** Ends the window. While this process counts alone, only its own count is reset. */
  async reset(key: string): Promise<void> {
    this.#lone.reset(key)
    await this.#outage.attempt(() => this.#propose({ type: 'reset', name: this.#name, key }))
  }

  #counterOf(key: string): Readonly<Counter> | undefined {
    return this.#engine.state.parts.rates.get(this.#name, key)
  }

  /** Null if a draw is needed. */
  #atOnce(key: string, rule: Rule): Count | null {
    const now = this.#engine.clock.now()
    const counter = this.#counterOf(key)
    const block = counter && this.#blocks.get(counter)
    if (counter !== undefined && block !== undefined && now < block.endsAt) {
      const leftMs = block.endsAt - now
      if (block.next <= block.last) {
        block.used += 1
        return { count: block.next++, leftMs }
      }
      if (counter.drawn >= rule.limit) return { count: counter.drawn + ++block.beyond, leftMs }
    }
    return this.#outage.isOn ? this.#lone.hit(key, rule.windowMs, this.#known(key, now)) : null
  }

  /** What this process has heard of the key. */
  #known(key: string, now: number): Count | null {
    const counter = this.#counterOf(key)
    if (counter === undefined) return null
    const { clock, state } = this.#engine
    const block = this.#blocks.get(counter)
    const leftMs = block ? block.endsAt - now : counter.endsAt - Math.max(state.logTime, clock.wallTime())
    const own = block ? block.beyond - (block.last - block.next + 1) : 0
    return leftMs > 0 ? { count: Math.max(0, counter.drawn + own), leftMs } : null
  }

  /** One draw for all waiters, repeated until there are none. */
  async #serve(key: string, first: Waiter[]): Promise<void> {
    for (let served = first; served[0] !== undefined; ) {
      const line: Waiter[] = served.splice(RATE_LIMITS.want)
      this.#lines.set(key, line)
      try {
        const count = await this.#draw(key, served[0].rule, served.length)
        if (count === null) {
          const known = this.#known(key, this.#engine.clock.now())
          for (const { rule, resolve } of served) resolve(this.#lone.hit(key, rule.windowMs, known))
        } else for (const [at, { resolve }] of served.entries()) resolve({ ...count, count: count.count + at })
      } catch (error) {
        const failure = withCallContext(`the rate limit '${this.#name}'`, error)
        for (const { reject } of [...served, ...line.splice(0)]) reject(failure)
      }
      served = line.filter(({ rule, resolve }) => {
        const count = this.#atOnce(key, rule)
        if (count !== null) resolve(count)
        return count === null
      })
    }
    this.#lines.delete(key)
  }

  /** Returns the first of `needed` consecutive numbers, and keeps the rest of the block. Null without an answer. */
  async #draw(key: string, rule: Rule, needed: number): Promise<Count | null> {
    const { clock } = this.#engine
    const want = Math.max(needed, this.#blockSize(key, rule))
    const sentAt = clock.now()
    const command = { type: 'draw', name: this.#name, key, want, windowMs: rule.windowMs } as const
    const answer = await this.#outage.attempt(() => this.#propose(command))
    if (answer === null) return null
    if (answer.type !== 'drawn') {
      const text = `${RATE_LIMITS.names} other limiters have counters: give a limiter a fixed name, and tell clients apart by the key`
      throw new RaftError('RAFT_OVERLOADED', text, { retryable: false })
    }
    this.#answered(answer)
    const { first, window } = answer
    const endsAt = sentAt + answer.leftMs
    const counter = this.#counterOf(key)
    if (counter?.window === window) {
      const { used = 0, beyond = 0 } = this.#blocks.get(counter) ?? {}
      this.#blocks.set(counter, { next: first + needed, last: first + want - 1, used: used + needed, beyond, endsAt })
    }
    return { count: first, leftMs: Math.max(0, endsAt - clock.now()) }
  }

  /**
   * What one process holds is unavailable to the others. So blocks grow with their use, and shrink again near the
   * limit.
   */
  #blockSize(key: string, { limit }: Rule): number {
    const counter = this.#counterOf(key)
    const block = counter && this.#blocks.get(counter)
    if (counter === undefined || block === undefined) return 1
    const shares = 2 * Math.max(1, [...this.#engine.state.processes.all()].length)
    if (!Number.isFinite(limit)) return Math.floor(Math.min(block.used / shares, BLOCK))
    const most = Math.min(Math.max(BLOCK, limit / BLOCKS_IN_LIMIT), RATE_LIMITS.want)
    return Math.floor(Math.min(block.used, most, (limit - counter.drawn) / shares))
  }

  async #propose(command: RateCommand): Promise<RateAnswer> {
    const left = this.#engine.deadline({ timeoutMs: this.#outage.waitMs })
    if (!this.#gate.isOpen) await this.#gate.opened(left)
    return this.#engine.propose('rates', command, left())
  }

  #answered({ crowded }: Drawn): void {
    this.#lone.forgetIfOver()
    if (crowded === undefined) return
    const fields = { limiter: crowded, counters: RATE_LIMITS.counters }
    this.#warn(fields, 'Rate limits have too many keys: windows are ended early. Use shorter windows, or fewer keys')
  }

  /** Once a minute at most, because under a flood each request has a reason. */
  #warn(fields: object, text: string): void {
    const { clock, logger, node } = this.#engine
    if (clock.now() < (this.#warnedAt.get(text) ?? Number.NEGATIVE_INFINITY) + WARNING_MS) return
    this.#warnedAt.set(text, clock.now())
    logger.warn({ node: node.id, ...fields }, text)
  }
}
