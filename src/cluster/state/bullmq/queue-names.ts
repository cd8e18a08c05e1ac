// Keeps the number of BullMQ queues within its limit. BullMQ can't list its queues, so an application that uses a new
// name for each task couldn't obliterate them all. From state version 5, a new queue therefore replaces an unused one.
import { BULL_LIMITS } from './limits.js'
import type { Store } from './store.js'
import { type BullTable, NEW_HEAD } from './table.js'

/** The settings that BullMQ writes whenever a Queue is created. */
const AUTOMATIC_SETTINGS: readonly string[] = ['opts.maxLenEvents', 'version']

/**
 * Returns whether all the named queues can exist. If necessary, it evicts the oldest unused queues, but only if there
 * are enough of them.
 */
export function makeSpaceForQueues(store: Store, names: readonly string[]): boolean {
  const added = names.filter((name) => !store.tables.has(name)).length
  const excess = store.tables.size + added - BULL_LIMITS.queues
  if (added === 0 || excess <= 0) return true
  if (!store.evictsQueues) return false
  const named = new Set(names)
  const unused: BullTable[] = []
  for (const table of store.tables.values()) {
    if (isUnused(store, table) && !named.has(table.name) && unused.push(table) === excess) break
  }
  if (unused.length < excess) return false
  for (const table of unused) evict(store, table)
  return true
}

/** Returns whether a queue holds nothing but its id counter and as many completed jobs as one log entry may evict. */
function isUnused({ logTime, keepsIds }: Store, { unevictable, ids, clients, jobs, head }: BullTable): boolean {
  if (keepsIds && ids.size > 0) return false
  // `unevictable.size` also covers schedulers, deduplication keys and the data points of metrics.
  if (unevictable.jobs + unevictable.size + clients.size > 0 || jobs.size > BULL_LIMITS.atOnce) return false
  return head.windowEnd <= logTime && [...head.meta.keys()].every((name) => AUTOMATIC_SETTINGS.includes(name))
}

function evict(store: Store, table: BullTable): void {
  if (table.jobs.size > 0) store.losses.add(table.name, 'completedJobs', 'queues', table.jobs.size)
  for (const job of [...table.jobs.values()]) store.remove(job)
  store.lastEvictedId = Math.max(store.lastEvictedId, table.head.lastId)
  store.setHead(table, NEW_HEAD)
  store.events.trim(table.name, 0)
  store.tables.delete(table.name)
}
