// Keeps the `next` functions that compute the run dates of the schedules declared by this process. The cluster asks one
// process for each due date, and this module responds by calling the function.
import { reportError } from '../../node/platform/fallback-logger.js'
import { refuse, show } from '../../option-checks.js'
import { isDate } from '../../values.js'
import { MAX_SPAN_MS } from '../state/command-schema.js'
import type { Schedule } from '../state/queues/queue-table.js'
import type { QueueLink } from './queue-link.js'

/** Delay before a rule that threw is called again, in ms. */
const RULE_RETRY_MS = 60_000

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
 * Returns the rule's next date in ms since the epoch, or undefined if there are no more runs.
 * @throws the rule's own errors, RaftError RAFT_INVALID_OPTION
 */
export function dateAfter(next: Next, after: number): number | undefined {
  const date: unknown = next(new Date(after))
  if (date === null) return undefined
  if (isDate(date) && date.getTime() > after && date.getTime() <= MAX_SPAN_MS) return date.getTime()
  const given = isDate(date) ? String(date.toJSON()) : show(date)
  return refuse(
    `next was given ${new Date(after).toISOString()} and returned ${given}: return a later Date, or null for no more runs`,
  )
}

export class ScheduleRules {
  readonly #link: QueueLink
  readonly #rules = new Map<string, Rule>()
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

  async #supplyDate({ queue, name }: ScheduleName): Promise<void> {
    const { state, node, liveness, logger } = this.#link.engine
    const next = this.#rules.get(keyOf({ queue, name }))?.next
    const schedule = state.parts.queues.table(queue)?.schedules.get(name)
    const own = state.processes.of(node.id)?.process
    if (
      next === undefined ||
      own === undefined ||
      schedule?.dueAt !== 0 ||
      schedule.knownTo[0] !== own ||
      liveness.isClosed
    )
      return
    try {
      const { question, after } = schedule
      await this.#link.engine.proposeUntilApplied(own, 'queues', {
        type: 'date',
        queue,
        name,
        question,
        dueAt: dateAfter(next, after),
      })
    } catch (error) {
      reportError(
        logger,
        { node: node.id, queue, schedule: name },
        "A schedule's rule returned no date: it is retried in a minute",
        error,
      )
      await liveness.waiters.pause(RULE_RETRY_MS)
      void this.#supplyDate({ queue, name })
    }
  }
}

function keyOf({ queue, name }: ScheduleName): string {
  return `${queue.length}/${queue}/${name}`
}
