// The intended differences between the cluster's BullMQ backend and Redis, each explained under its name in
// docs/reference/bullmq.md. Each rule states exactly what may differ, so that it can't hide another difference.
import type { Call } from './random-calls.js'
import { KEYS, STATES, type View } from './side.js'

export interface Difference {
  readonly call: Call
  /** The state that Redis and the cluster shared before the call. */
  readonly before: View
  readonly redis: View
  readonly cluster: View
  /** The paths at which the states of Redis and the cluster differ. */
  readonly paths: readonly string[]
  /** The earlier calls, each with the state that Redis and the cluster shared before it. */
  readonly earlier: readonly Pick<Difference, 'call' | 'before'>[]
}

const isSame = (one: unknown, other: unknown): boolean => JSON.stringify(one) === JSON.stringify(other)
const readyIn = (view: View, queue: string): string[] => [...view[`${queue}.waiting`], ...view[`${queue}.prioritized`]]

function isOwnAncestor(view: View, job: string): boolean {
  const seen = new Set<string>()
  // A parent job's key has the form `prefix:queue:id`.
  const parentOf = (child: string): string | undefined => view[`${child}.parentKey`]?.replace(/^\w+:/, '')
  for (let at = parentOf(job); at !== undefined && !seen.has(at); at = parentOf(at)) seen.add(at)
  return seen.has(job)
}

/**
 * If the call uses `extend` and `keepLastIfActive` on a deduplication key whose job has already ended, returns that
 * key's index in `KEYS`. Otherwise returns -1.
 */
function keyExtendedLate({ call: { queue, args }, before }: Pick<Difference, 'call' | 'before'>): number {
  const { id, ttl, extend, keepLastIfActive } = args?.deduplication ?? {}
  const holder = before[`${queue}.keys`][KEYS.indexOf(id)]
  const isOver = before[`${queue}:${holder}.id`] === undefined || before[`${queue}:${holder}.finishedOn`] !== undefined
  return ttl && extend && keepLastIfActive && holder !== undefined && isOver ? KEYS.indexOf(id) : -1
}

export const KNOWN_DIFFERENCES: Readonly<Record<string, (difference: Difference) => boolean>> = {
  'overdue run is kept': ({ call: { name, queue, args }, before, cluster, paths }) => {
    const [scheduler] = before[`${queue}.schedulers`]
    if (name !== 'schedule' || !args.rule.pattern || scheduler?.pattern !== args.rule.pattern) return false
    const id = `repeat:s:${scheduler.next}`
    const own = ['answer', ...['schedulers', 'events', ...STATES].map((key) => `${queue}.${key}`)]
    return (
      scheduler.next <= Date.now() &&
      cluster['answer'] === id &&
      readyIn(cluster, queue).includes(id) &&
      paths.every((path) => own.includes(path) || path.startsWith(`${queue}:repeat:s:`))
    )
  },

  'promoted job is not overwritten': ({ call: { name, queue }, before, redis, cluster }) =>
    name === 'schedule' &&
    before[`${queue}:${redis['answer']}.id`] !== undefined &&
    cluster[`${queue}:${redis['answer']}.timestamp`] === before[`${queue}:${redis['answer']}.timestamp`] &&
    String(cluster['answer']).startsWith(`${redis['answer']}-`),

  'cycles are harmless': ({ call: { name, queue, args }, before, redis }) =>
    (name === 'remove' || name === 'prune') &&
    (/^throws .*stack overflow/.test(redis['answer']) || isOwnAncestor(before, `${queue}:${args.id}`)),

  'returned job goes first': ({ call: { name, queue, args }, redis, cluster, paths }) => {
    const path = `${queue}.prioritized`
    const others = (view: View): string[] => view[path].filter((id: string) => id !== args.id)
    const priorityOf = (id: string): number => cluster[`${queue}:${id}.priority`]
    if (name !== 'toWait' || !isSame(paths, [path]) || !isSame(others(redis), others(cluster))) return false
    return cluster[path].find((id: string) => priorityOf(id) === priorityOf(args.id)) === args.id
  },

  'key keeps its ttl': ({ call: { queue }, before, redis, cluster, earlier }) =>
    earlier.some((step) => {
      const at = step.call.queue === queue ? keyExtendedLate(step) : -1
      const path = `${queue}.keys`
      return at >= 0 && cluster[path][at] === before[path][at] && redis[path][at] !== before[path][at]
    }),

  'clean looks further': ({ call: { name, args }, redis, cluster }) =>
    name === 'clean' &&
    args.limit > 0 &&
    ['wait', 'delayed', 'prioritized'].includes(args.state) &&
    redis['answer'].length < args.limit &&
    cluster['answer'].length === args.limit,
}
