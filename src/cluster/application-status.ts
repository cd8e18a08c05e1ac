// Reads the roles, locks, queues and budgets for the status page from the local state. It never reads a job's data.
import type { ApplicationStatus, Excerpt, HolderStatus, JobFailure, QueueStatus } from '../node/layer-access.js'
import { ClusterBudgets } from './budgets/cluster-budgets.js'
import type { Engine } from './engine/engine.js'
import type { BullTable } from './state/bullmq/table.js'
import type { ClusterState } from './state/cluster-state.js'
import type { Locks } from './state/locks.js'
import { NUMBERS_PER_MS } from './state/queues/limits.js'
import type { SortedBlocks } from './state/queues/sorted-blocks.js'

const MAX_HOLDERS = 20
const MAX_BULLMQ_QUEUES = 100
const MAX_FAILURES = 10
/** Maximum number of failed jobs shown per queue, so that one failing queue doesn't hide the others. */
const MAX_FAILURES_PER_QUEUE = 3

export function applicationStatusOf(engine: Engine): ApplicationStatus {
  const { state, clock } = engine
  const { roles, locks, queues, bullmq } = state.parts
  // Take the later of the replicated clock and the wall clock, because the replicated clock pauses between entries and
  // while there is no leader.
  const now = Math.max(state.logTime, clock.wallTime())
  const oldestWaitingMs = new Map<string, number>()
  for (const { name, waiting } of queues.tables()) {
    if (waiting.first !== undefined) oldestWaitingMs.set(name, Math.max(0, now - waiting.first.place / NUMBERS_PER_MS))
  }
  const backlogOf = ({ stages }: BullTable): number => stages.wait.size + stages.prioritized.size + stages.failed.size
  const tables = firstOf(
    bullmq.store.tables.values(),
    MAX_BULLMQ_QUEUES,
    (one, other) => backlogOf(other) - backlogOf(one),
  )
  return {
    roles: holdersOf(state, roles, now),
    locks: holdersOf(state, locks, now),
    oldestWaitingMs,
    bullmqQueues: { items: tables.items.map((table) => bullmqStatusOf(table, now)), total: tables.total },
    failures: firstOf(failuresOf(state, now), MAX_FAILURES, (one, other) => one.agoMs - other.agoMs).items,
    budgets: ClusterBudgets.of(engine).monitor.usage(),
  }
}

function holdersOf({ processes }: ClusterState, locks: Locks, now: number): Excerpt<HolderStatus> {
  const { items, total } = firstOf(
    locks.all(),
    MAX_HOLDERS,
    (one, other) =>
      Math.sign(other.waiting.size) - Math.sign(one.waiting.size) || one.holder.token - other.holder.token,
  )
  // A fencing token doubles as the time at which the lock was granted, unless there was more than one grant per ms.
  const holders = items.map(({ holder: { lock, process, token }, waiting }) => {
    return {
      name: lock,
      holder: processes.get(process)?.id ?? '',
      heldMs: Math.max(0, now - token),
      waiting: waiting.size,
    }
  })
  return { items: holders, total }
}

function bullmqStatusOf({ name, stages, clients, isPaused }: BullTable, now: number): QueueStatus {
  const { wait, prioritized, delayed, active, completed, failed } = stages
  // Check only the first and last job of each waiting list. The oldest job is missed only if its priority is neither
  // the highest nor the lowest.
  const ends = [wait.first, wait.last, prioritized.first, prioritized.last].filter((job) => job !== undefined)
  const waitedMs = ends.map(({ timestamp, delay, processedOn }) => now - Math.max(timestamp + delay, processedOn ?? 0))
  const counts = {
    waiting: wait.size + prioritized.size,
    delayed: delayed.size + stages['waiting-children'].size,
    running: active.size,
    done: completed.size,
    failed: failed.size,
  }
  // Don't count QueueEvents as workers. BullMQ gives their client names the suffix `:qe`.
  const workers = [...clients].filter((client) => !client.isClosed && !client.name.endsWith(':qe')).length
  return { name, counts, workers, isPaused, oldestWaitingMs: ends.length === 0 ? null : Math.max(0, ...waitedMs) }
}

function* failuresOf({ parts: { queues, bullmq } }: ClusterState, now: number): Iterable<JobFailure> {
  const latest = <Item>(jobs: SortedBlocks<Item>): readonly Item[] =>
    jobs.slice(Math.max(0, jobs.size - MAX_FAILURES_PER_QUEUE), jobs.size).reverse()
  for (const table of queues.tables()) {
    for (const { queue, id, at, error } of latest(queues.indexOf(table, 'failed'))) {
      yield { queue, id, isBullmq: false, agoMs: Math.max(0, now - at), message: error?.message ?? '' }
    }
  }
  for (const { stages } of bullmq.store.tables.values()) {
    for (const { queue, id, rank, failedReason } of latest(stages.failed)) {
      yield { queue, id, isBullmq: true, agoMs: Math.max(0, now - rank), message: failedReason }
    }
  }
}

/** Returns the first `count` items in the order of `compare`, without sorting all items. */
function firstOf<Item>(all: Iterable<Item>, count: number, compare: (one: Item, other: Item) => number): Excerpt<Item> {
  const items: Item[] = []
  let total = 0
  for (const item of all) {
    total += 1
    if (items.length === count && compare(item, items[count - 1] as Item) >= 0) continue
    items.splice(items.findLastIndex((each) => compare(each, item) <= 0) + 1, 0, item)
    if (items.length > count) items.pop()
  }
  return { items, total }
}
