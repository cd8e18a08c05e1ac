// Checks the storage budgets, which apply from state version 4 onwards. A limit may be lowered below what is already
// stored, so the checks are about growth: an accepted write must not exceed its budget, and a budget that evicts data
// must return to its limit as soon as possible.
import type { BudgetName, BudgetUsage } from '../../../../dist/cluster/state/budgets.js'
import { hasReserve } from '../../../../dist/cluster/state/reserved.js'
import { BUDGETS_VERSION, FEATURES, RECLAIM_VERSION } from '../../../../dist/cluster/state/versions.js'
import type { AppliedEntry } from '../cluster-profile/layer-machine.js'
import { type CheckerWorld, evictedOf, heldJobsOf } from './checker-world.js'

/** The documented reserve for small queues, as a fraction of the limits on jobs. */
const QUEUE_RESERVE = 0.25
/**
 * The fraction by which an accepted write may exceed the memory limit. Kinds of data that use little memory have a
 * guaranteed share, and running jobs use memory too.
 */
const MEMORY_EXCESS = 0.125

/**
 * The budgets that must evict down to their limit. Sessions aren't listed, because active sessions survive a lowered
 * limit.
 */
const EVICTING: readonly BudgetName[] = ['cache', 'doneJobs', 'bullmqDoneJobs']

export class BudgetChecker {
  readonly #world: CheckerWorld
  #usage: readonly BudgetUsage[] = []
  #lastIndex = 0
  /** The budgets that had to evict after the last command. */
  #exceeded: readonly BudgetName[] = []

  constructor(world: CheckerWorld) {
    this.#world = world
  }

  /** Checks the budgets after a command. Called once for each command, in log order. */
  applied(entry: AppliedEntry): void {
    const { state, command } = entry
    const earlier = this.#usage
    const exceededBefore = this.#exceeded
    this.#usage = state.usage()
    this.#exceeded = this.#usage.filter((usage) => mustEvict(entry, usage)).map(({ name }) => name)
    // Eviction runs once for each entry, before its first command.
    const isFirstOfEntry = entry.index !== this.#lastIndex
    this.#lastIndex = entry.index
    if (state.versionInForce < BUDGETS_VERSION || command[0] === 'limits') return
    const written = budgetsWrittenBy(entry)
    for (const { name, bytes, maxBytes, items } of this.#usage) {
      const before = earlier.find((usage) => usage.name === name)
      if (before === undefined || maxBytes === null) continue
      const wasWithin = before.bytes <= maxBytes
      if (!wasWithin) this.#world.coverage.count(`data.above.${name}`)
      const staysExceeded = !wasWithin && exceededBefore.includes(name) && this.#exceeded.includes(name)
      if (isFirstOfEntry && staysExceeded && evictedOf(entry, name) === 0) {
        this.#fail(entry, `${name} holds ${bytes} of ${maxBytes} bytes, and evicts nothing`)
      }
      if (!written.includes(name) || bytes <= before.bytes) continue
      // Even above their limit, these budgets accept writes for the queues, rate limiters and kinds of data that use
      // little space.
      const hasShares = name === 'memory' || name === 'rateLimits' || name === 'jobs' || name === 'bullmqJobs'
      if (bytes > ceilingOf(name, maxBytes) && (wasWithin || !hasShares)) {
        this.#fail(entry, `a write takes ${name} to ${bytes} of ${maxBytes} bytes`)
      }
      if ((name === 'jobs' || name === 'bullmqJobs') && items > before.items) this.#expectJobsWithin(entry, name)
    }
  }

  #expectJobsWithin(entry: AppliedEntry, name: 'jobs' | 'bullmqJobs'): void {
    const { jobs } = entry.state.limits
    const counts = [...heldJobsOf(entry.state, name).values()]
    // If a lowered limit leaves the largest queue with excess jobs, don't count those: they must not use up the reserve
    // for small queues.
    const counted = counts.reduce((sum, count) => sum + count, 0) - Math.max(0, Math.max(...counts) - jobs)
    const own = queuesWrittenBy(entry).map((queue) => heldJobsOf(entry.state, name).get(queue) ?? 0)
    if (counted > ceilingOf(name, jobs) || Math.min(...own) > jobs) {
      this.#fail(entry, `an add takes ${name} to ${counts.join(' + ')} of ${jobs} unfinished and failed jobs`)
    }
  }

  #fail({ index }: AppliedEntry, problem: string): void {
    this.#world.invariants.fail('budget-held', `at entry ${index} ${problem}`)
  }
}

/** Returns whether a budget is above its limit, and holds more than ids and the reserve that small queues have beside them. */
function mustEvict(entry: AppliedEntry, { name, bytes, maxBytes }: BudgetUsage): boolean {
  if (!EVICTING.includes(name) || maxBytes === null) return false
  return bytes > Math.max(maxBytes, idBytesOf(entry, name) + Math.ceil(maxBytes * QUEUE_RESERVE))
}

/** Returns how much of a budget the ids of done jobs take, if the state version never evicts them. */
function idBytesOf({ state }: AppliedEntry, name: BudgetName): number {
  if (state.versionInForce < FEATURES.keptJobIds.version) return 0
  if (name === 'bullmqDoneJobs') return state.parts.bullmq.store.ids.size
  return name === 'doneJobs' ? [...state.parts.queues.tables()].reduce((sum, { ids }) => sum + ids.bytes, 0) : 0
}

function ceilingOf(name: BudgetName, limit: number): number {
  if (name === 'jobs' || name === 'bullmqJobs') return limit + Math.ceil(limit * QUEUE_RESERVE)
  return name === 'memory' ? limit * (1 + MEMORY_EXCESS) : limit
}

/**
 * Returns the budgets whose limits apply to the entry's command. Some commands have none: they may exceed a limit, so
 * that jobs can finish and cron can run.
 */
function budgetsWrittenBy({ command, answer, state }: AppliedEntry): readonly BudgetName[] {
  if (command[0] === 'maps' && hasReserve(command[2].map) && state.versionInForce >= RECLAIM_VERSION) return []
  if (answer.type === 'written') return ['maps', 'jobs', 'memory']
  if (answer.type === 'added') return answer.isNew ? ['jobs', 'memory'] : []
  if (answer.type === 'drawn') return ['rateLimits']
  if (command[0] === 'maps' && command[2].type === 'set' && answer.type === 'changed') {
    if (command[2].isKeyv) return ['maps', 'memory', 'keyv']
    return command[2].budget === undefined ? ['maps', 'memory'] : ['maps', command[2].budget]
  }
  const isAdd = command[0] === 'bullmq' && command[2].type === 'add'
  return isAdd && answer.type === 'bullmq' && Array.isArray(answer.outcome) ? ['bullmqJobs', 'memory'] : []
}

function queuesWrittenBy({ command }: AppliedEntry): readonly string[] {
  if (command[0] === 'queues') return [command[2].queue]
  if (command[0] !== 'writes' && command[0] !== 'bullmq') return []
  return 'jobs' in command[2] ? command[2].jobs.map(({ queue }) => queue) : []
}
