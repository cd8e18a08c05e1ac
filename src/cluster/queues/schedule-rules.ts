// Keeps the `next` functions that compute the run dates of the schedules declared by this process. The cluster asks one
// process for each due date, and this module responds by calling the function.
import { reportError } from '../../node/platform/fallback-logger.js'
import { refuse, show } from '../../base/option-checks.js'
import { isDate } from '../../base/values.js'
import { MAX_SPAN_MS } from '../state/command-schema.js'
import type { Schedule } from '../state/queues/queue-table.js'
import type { QueueLink } from './queue-link.js'

/**
 * The backoff before a schedule's `next` function is called again after a failure, in ms. It doubles from `first` to
 * `last`.
 */
const RULE_RETRY_MS = { first: 1_000, last: 60_000 }
/**
 * When a schedule's `next` function fails for a date, it is retried with later dates. This is the first step by which
 * the date is advanced, in ms.
 */
const FIRST_STEP_MS = 1_000
/** How far into the future a new schedule's `next` function is tried before it is rejected as invalid, in ms. */
const CHECKED_SPAN_MS = 86_400_000

type Next = (after: Date) => Date | null
type ScheduleName = Pick<Schedule, 'queue' | 'name'>

interface Rule extends ScheduleName {
  readonly next: Next
  /**
   * Whether the declaration has been applied. Until then, a removal of a schedule with this name refers to an earlier
   * declaration.
   */
  isDeclared: boolean
}

/**
 * Rejects a schedule rule whose `next` function fails for all dates tried from now to a day ahead, as with an invalid
 * cron pattern. A rule that fails for a shorter period must not keep an application from starting: for example, cron
 * libraries return past dates when daylight saving time ends.
 * @throws the rule's own errors, RaftError RAFT_INVALID_OPTION
 */
export function checkRule(next: Next, now: number): void {
  findDate(next, { after: now, now: now + CHECKED_SPAN_MS })
}

export class ScheduleRules {
  readonly #link: QueueLink
  readonly #rules = new Map<string, Rule>()
  /** The schedules whose `next` function failed, and will be called again after a backoff. */
  readonly #retrying = new Set<string>()
  #hasBegun = false

  constructor(link: QueueLink) {
    this.#link = link
    const { events } = link.engine.state
    // Defer, so that the application's rule doesn't run inside `apply`.
    events.on('undated', (schedule) => queueMicrotask(() => void this.#supplyDate(schedule)))
    events.on('unruled', (schedule) => {
      if (this.#rules.get(keyOf(schedule))?.isDeclared) this.#rules.delete(keyOf(schedule))
    })
    events.on('restored', () => {
      for (const rule of this.#rules.values()) void this.#supplyDate(rule)
    })
  }

  /** Registers the rule, then declares the schedule. The cluster may ask for a date before `declare` resolves. */
  async register(name: ScheduleName, next: Next, declare: () => Promise<unknown>): Promise<void> {
    const rule: Rule = { ...name, next, isDeclared: false }
    this.#rules.set(keyOf(name), rule)
    this.#begin()
    await declare()
    rule.isDeclared = true
  }

  #begin(): void {
    if (this.#hasBegun) return
    this.#hasBegun = true
    void this.#link.inEachIncarnation((incarnation) => {
      const all = [...this.#rules.values()]
      return Promise.all(
        all.map((rule) =>
          this.#link.engine.proposeUntilApplied(incarnation, 'queues', {
            type: 'knows',
            queue: rule.queue,
            name: rule.name,
          }),
        ),
      )
    })
  }

  async #supplyDate({ queue, name }: ScheduleName, retryMs: number = RULE_RETRY_MS.first): Promise<void> {
    const { state, node, liveness, logger, clock } = this.#link.engine
    const key = keyOf({ queue, name })
    const next = this.#rules.get(key)?.next
    const schedule = state.parts.queues.table(queue)?.schedules.get(name)
    const own = state.processes.of(node.id)?.process
    if (
      next === undefined ||
      own === undefined ||
      schedule?.dueAt !== 0 ||
      schedule.knownTo[0] !== own ||
      liveness.isClosed
    ) {
      return
    }
    const report = (text: string, error: unknown): void =>
      reportError(logger, { node: node.id, queue, schedule: name }, text, error)
    try {
      const { question, after } = schedule
      const { dueAt, failure } = findDate(next, { after, now: Math.floor(Math.max(state.logTime, clock.wallTime())) })
      if (failure !== null) {
        report("A schedule's rule returned no date: the schedule continues from a later time", failure.error)
      }
      await this.#link.engine.proposeUntilApplied(own, 'queues', { type: 'date', queue, name, question, dueAt })
    } catch (error) {
      if (this.#retrying.has(key)) return
      if (retryMs === RULE_RETRY_MS.first || retryMs === RULE_RETRY_MS.last) {
        report("A schedule's rule returned no date: it is called again within a minute", error)
      }
      this.#retrying.add(key)
      await liveness.waiters.pause(retryMs)
      this.#retrying.delete(key)
      void this.#supplyDate({ queue, name }, Math.min(2 * retryMs, RULE_RETRY_MS.last))
    }
  }
}

/**
 * Returns a schedule's first date after `after`. If its `next` function fails for that time, increasingly later times
 * are tried, up to the present. Skipping straight to the present would lose a run that was missed in between.
 * @throws the function's first error, if it fails for all of these times
 */
function findDate(
  next: Next,
  { after, now }: { readonly after: number; readonly now: number },
): { readonly dueAt: number | undefined; readonly failure: { readonly error: unknown } | null } {
  let failure: { readonly error: unknown } | null = null
  for (let from = after, stepMs = FIRST_STEP_MS; ; [from, stepMs] = [Math.min(after + stepMs, now), 2 * stepMs]) {
    try {
      return { dueAt: dateAfter(next, from), failure }
    } catch (error) {
      failure ??= { error }
      if (from >= now) throw failure.error
    }
  }
}

/**
 * Returns the rule's next date in ms since the epoch, or undefined if there are no more runs.
 * @throws the rule's own errors, RaftError RAFT_INVALID_OPTION
 */
function dateAfter(next: Next, after: number): number | undefined {
  const date: unknown = next(new Date(after))
  if (date === null) return undefined
  if (isDate(date) && date.getTime() > after && date.getTime() <= MAX_SPAN_MS) return date.getTime()
  return refuseDate(after, date)
}

function refuseDate(after: number, date: unknown): never {
  const given = isDate(date) ? String(date.toJSON()) : show(date)
  return refuse(
    `next was given ${new Date(after).toISOString()} and returned ${given}: return a later Date, or null for no more runs`,
  )
}

function keyOf({ queue, name }: ScheduleName): string {
  return `${queue.length}/${queue}/${name}`
}
