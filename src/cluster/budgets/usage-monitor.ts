// Reports how full the budgets are, counts what they evict and refuse, and logs both.
import type { Engine } from '../engine/engine.js'
import type { BudgetName, BudgetPressure, BudgetUsage } from '../state/budgets.js'
import type { ClusterUsage, Usage } from './types.js'

/**
 * A warning is logged when a budget's usage reaches `WARNING_RATIO`, and again only after it has fallen below
 * `RECOVERED_RATIO`.
 */
export const WARNING_RATIO = 0.8
const RECOVERED_RATIO = 0.7
/** Evictions and refusals are logged at most this often for each budget, in ms. */
const LOG_INTERVAL_MS = 60_000
/**
 * The budgets are also checked after this many changes to the state, because a burst of writes can fill a budget
 * between two heartbeats.
 */
const CHANGES_PER_CHECK = 256
/** The budgets that evict in normal operation, so that only their first eviction is logged as a warning. */
const ROUTINE: readonly BudgetName[] = ['cache', 'doneJobs', 'bullmqDoneJobs', 'memory']

const TEXTS = {
  evicted: 'A budget of the cluster is full, and items were evicted: store less, or raise its limit',
  refused: 'A budget of the cluster is full, and writes were refused: remove data, or raise its limit',
} as const

/**
 * A budget's usage. `ratio`, if set, is the used fraction of a further limit, such as one store's `maxSessions`, that
 * the byte and item totals don't show.
 */
export type Reading = BudgetUsage & { readonly ratio?: number }

/**
 * An eviction or refusal. If it has `detail` or `isExpired`, the affected queue logs a specific message instead of the
 * generic warning.
 */
type Pressure = BudgetPressure & { readonly detail?: string; readonly isExpired?: true }

/** The evictions or refusals of one budget that haven't been logged yet. */
interface Tally {
  last: Pressure
  count: number
  loggedAt: number | null
}

export class UsageMonitor {
  readonly #engine: Engine
  readonly #read: () => readonly Reading[]
  /** The total number of evicted or refused items, by budget and action. */
  readonly #totals = new Map<string, number>()
  readonly #tallies = new Map<string, Tally>()
  readonly #nearlyFull = new Set<BudgetName>()
  #hasJoined = false
  #changes = 0

  constructor(engine: Engine, read: () => readonly Reading[]) {
    this.#engine = engine
    this.#read = read
    const { events } = engine.state
    const onChange = (): void => {
      if (++this.#changes % CHANGES_PER_CHECK === 0) this.#check()
    }
    for (const name of ['changed', 'job', 'bullmq'] as const) events.on(name, onChange)
    events.on('heard', () => this.#check())
    events.on('pressure', (pressure) => {
      if (this.#isLive) this.record(pressure)
    })
  }

  usage(): ClusterUsage {
    const all = this.#read().map((reading): [BudgetName, Usage] => {
      const { name, bytes, maxBytes, items, maxItems } = reading
      const evicted = this.#totals.get(`${name} evicted`) ?? 0
      const refused = this.#totals.get(`${name} refused`) ?? 0
      return [name, { ratio: highestRatioOf(reading), bytes, maxBytes, items, maxItems, evicted, refused }]
    })
    return Object.fromEntries(all) as ClusterUsage
  }

  /** Counts and logs an eviction or a refusal, by the cluster or by this process alone. */
  record(pressure: Pressure): void {
    const { budget, action, count, detail, isExpired } = pressure
    const name = `${budget} ${action}`
    this.#totals.set(name, (this.#totals.get(name) ?? 0) + count)
    if (isExpired || detail !== undefined) return
    const tally = this.#tallies.getOrInsert(name, { last: pressure, count: 0, loggedAt: null })
    tally.last = pressure
    tally.count += count
    if (this.#isDue(tally)) this.#check()
  }

  /** Whether the entry being applied is new. Entries from before this process registered may be replays. */
  get #isLive(): boolean {
    this.#hasJoined ||= this.#engine.liveness.lease.isValid
    return this.#hasJoined
  }

  #isDue({ count, loggedAt }: Tally): boolean {
    return count > 0 && (loggedAt === null || this.#engine.clock.now() >= loggedAt + LOG_INTERVAL_MS)
  }

  #check(): void {
    if (this.#isLive) this.#checkRatios()
    const { node, logger, clock } = this.#engine
    for (const tally of this.#tallies.values()) {
      if (!this.#isDue(tally)) continue
      const { budget, action, owner } = tally.last
      const isRoutine = action === 'evicted' && ROUTINE.includes(budget)
      const level = isRoutine && tally.loggedAt !== null ? 'info' : 'warn'
      const fields = { node: node.id, budget, count: tally.count, ...(owner !== '' && { name: owner }) }
      tally.count = 0
      tally.loggedAt = clock.now()
      logger[level](fields, TEXTS[action])
    }
  }

  #checkRatios(): void {
    const { node, logger } = this.#engine
    for (const reading of this.#read()) {
      const ratio = highestRatioOf(reading)
      if (ratio < WARNING_RATIO && this.#nearlyFull.size === 0) continue
      const { name: budget, bytes, maxBytes, items, maxItems } = reading
      const fields = { node: node.id, budget, percent: Math.floor(ratio * 100) }
      if (ratio >= WARNING_RATIO && !this.#nearlyFull.has(budget)) {
        this.#nearlyFull.add(budget)
        logger.warn(
          { ...fields, ...(maxBytes !== null && { bytes, maxBytes }), ...(maxItems !== null && { items, maxItems }) },
          'A budget of the cluster is at least 80% full. When it is full, it evicts items or refuses writes',
        )
      } else if (ratio < RECOVERED_RATIO && this.#nearlyFull.delete(budget)) {
        logger.info(fields, 'A budget of the cluster is below 70% again')
      }
    }
  }
}

function highestRatioOf({ ratio = 0, bytes, maxBytes, items, maxItems }: Reading): number {
  return Math.max(ratio, ratioOf(bytes, maxBytes), ratioOf(items, maxItems))
}

function ratioOf(used: number, limit: number | null): number {
  return limit === null ? 0 : used / Math.max(1, limit)
}
