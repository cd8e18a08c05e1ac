// The rules with `next` that this process has given to schedules. The cluster asks one process for each date, and this answers.
import { reportError } from '../../node/platform/last-resort.js'
import { refuse, show } from '../../option-checks.js'
import { isDate } from '../../values.js'
import { MAX_SPAN_MS } from '../state/command-form.js'
import type { Schedule } from '../state/queues/queue-table.js'
import type { QueueLink } from './queue-link.js'

/** A rule that has thrown is asked again after that time, ms. */
const AGAIN_MS = 60_000

type Next = (after: Date) => Date | null
type ScheduleName = Pick<Schedule, 'queue' | 'name'>

/** Ms since 1970; undefined for no more runs. @throws what the rule throws, RaftError RAFT_INVALID_OPTION */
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
  readonly #rules = new Map<string, ScheduleName & { readonly next: Next }>()
  #hasBegun = false

  constructor(link: QueueLink) {
    this.#link = link
    const { news } = link.engine.state
    // Not inside of `apply`.
    news.on('undated', (schedule) => queueMicrotask(() => void this.#answer(schedule)))
    news.on('restored', () => {
      for (const rule of this.#rules.values()) void this.#answer(rule)
    })
  }

  /** Before the cluster hears of it, which asks at once. Null forgets the rule. */
  set({ queue, name }: ScheduleName, next: Next | null): void {
    if (next === null) return void this.#rules.delete(keyOf({ queue, name }))
    this.#rules.set(keyOf({ queue, name }), { queue, name, next })
    if (this.#hasBegun) return
    this.#hasBegun = true
    void this.#link.inEachLife((life) => {
      const all = [...this.#rules.values()]
      return Promise.all(
        all.map((rule) =>
          this.#link.engine.tell(life, 'queues', { type: 'knows', queue: rule.queue, name: rule.name }),
        ),
      )
    })
  }

  async #answer({ queue, name }: ScheduleName): Promise<void> {
    const { state, node, life, logger } = this.#link.engine
    const next = this.#rules.get(keyOf({ queue, name }))?.next
    const schedule = state.parts.queues.table(queue)?.schedules.get(name)
    const own = state.processes.of(node.id)?.process
    if (next === undefined || own === undefined || schedule?.dueAt !== 0 || schedule.knownTo[0] !== own || life.isOver)
      return
    try {
      const { question, after } = schedule
      await this.#link.engine.tell(own, 'queues', {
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
        'The rule of a schedule gave no date: it is asked again in a minute',
        error,
      )
      await life.waits.pause(AGAIN_MS)
      void this.#answer({ queue, name })
    }
  }
}

function keyOf({ queue, name }: ScheduleName): string {
  return `${queue.length}/${queue}/${name}`
}
