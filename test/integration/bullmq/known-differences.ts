// The ways in which the cluster differs from Redis on purpose. src/bullmq/README.md explains each under its name. A rule
// states exactly what may differ, so that it can't hide another difference.
import type { Call } from './random-calls.js'
import { STATES, type View } from './side.js'

export interface Difference {
  readonly call: Call
  /** What both sides held before the call. */
  readonly before: View
  readonly redis: View
  readonly cluster: View
  /** Where the two views differ. */
  readonly paths: readonly string[]
}

const isSame = (one: unknown, other: unknown): boolean => JSON.stringify(one) === JSON.stringify(other)
const readyIn = (view: View, queue: string): string[] => [...view[`${queue}.waiting`], ...view[`${queue}.prioritized`]]

export const KNOWN_DIFFERENCES: Readonly<Record<string, (difference: Difference) => boolean>> = {
  'priority is kept': ({ call: { name, queue }, before, redis, cluster, paths }) => {
    if (name !== 'retryJobs' && name !== 'promoteJobs') return false
    const hasMoved = (id: string): boolean => !readyIn(before, queue).includes(id)
    const moved = redis[`${queue}.waiting`].filter((id: string) => hasMoved(id) && redis[`${queue}:${id}.priority`] > 0)
    const others = (ids: string[]): string[] => ids.filter((id) => !moved.includes(id))
    return (
      isSame(paths, [`${queue}.waiting`, `${queue}.prioritized`]) &&
      isSame(others(redis[`${queue}.waiting`]), cluster[`${queue}.waiting`]) &&
      isSame(redis[`${queue}.prioritized`], others(cluster[`${queue}.prioritized`])) &&
      isSame(readyIn(redis, queue).sort(), readyIn(cluster, queue).sort())
    )
  },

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

  'cycles can be removed': ({ call: { name }, redis }) =>
    (name === 'remove' || name === 'prune') && /^throws .*stack overflow/.test(redis['answer']),

  "drain spares a scheduler's job": ({ call: { name, queue }, before, redis, cluster, paths }) => {
    const id = `repeat:s:${before[`${queue}.schedulers`][0]?.next}`
    if (name !== 'drain' || !isSame(cluster[`${queue}.waiting`], [id]) || redis[`${queue}.waiting`].length !== 1)
      return false
    const [dangling] = redis[`${queue}.waiting`]
    const own = [`${queue}.waiting`, `${queue}:${dangling}.isMissing`]
    return paths.every((path) => own.includes(path) || path.startsWith(`${queue}:${id}.`))
  },
}
