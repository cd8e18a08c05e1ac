// Decides which cluster commands are refused while disk space is short: only those that store new application data.
// The others keep processes and locks alive, complete the stored jobs, or remove data.
// Schedules are accepted too, because programs declare them at each start.
import { hasReserve } from './reserved.js'

/** The types of the commands that add data, by part. */
const ADDITIONS: Readonly<Record<string, readonly string[]>> = {
  maps: ['set'],
  queues: ['add'],
  bullmq: ['add', 'addStaged'],
}

interface Fields {
  readonly type: string
  readonly map?: string
  readonly changes?: readonly Fields[]
  readonly jobs?: readonly unknown[]
}

/** Returns whether a valid cluster command adds data. */
export function isAddition([part, , fields]: readonly [part: string, ...rest: unknown[]]): boolean {
  if (fields === undefined) return false
  const { type, map = '', changes = [], jobs = [] } = fields as Fields
  // Excluding a process must stay possible, because that is how a small disk is replaced. So must a cron run, which
  // may delete data.
  if (part === 'maps' && hasReserve(map)) return false
  if (part === 'writes') return jobs.length > 0 || changes.some((change) => change.type === 'set')
  return ADDITIONS[part]?.includes(type) ?? false
}
