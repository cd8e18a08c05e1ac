// Selects the jobs for `queue.list` from the local state. The cost depends on the size of the result, not on the size
// of the queue.
import { checkCount, checkGivenKeys, refuse, show } from '../../base/option-checks.js'
import { type Job, type JobStage, sizeOf } from '../state/queues/job.js'
import type { QueueTable } from '../state/queues/queue-table.js'
import type { Queues } from '../state/queues/queues.js'
import type { SortedBlocks } from '../state/queues/sorted-blocks.js'
import { bytesOfKept, decodedBytesOf, type KeptBytes, MAX_DECODED_BYTES, storedValue } from '../state/stored-value.js'
import type { ListOptions } from './types.js'

const DEFAULT_PAGE_JOBS = 100
const MAX_PAGE_JOBS = 1_000
/** Maximum size of a page of listed jobs, because a page is decoded without yielding to the event loop. */
const MAX_PAGE_BYTES: number = 1024 * 1024
/** The number of jobs in other states that a listing can skip at little cost: about 2 ms. */
const CHEAP_SKIPS = 20_000
/** Roughly the memory of a getter. Replacing a smaller value with one would save nothing. */
const GETTER_BYTES = 512

/**
 * Returns one page of jobs. The cursor is the sort key of the page's last job, so it stays valid if that job is
 * removed.
 * @throws RaftError RAFT_INVALID_OPTION
 */
export function pageOf(index: SortedBlocks<Job>, options: ListOptions): { jobs: readonly Job[]; next: string | null } {
  checkGivenKeys(options, ['limit', 'after'], 'option of list')
  const { limit = DEFAULT_PAGE_JOBS, after } = options
  checkCount('the limit of list', limit, 1)
  if (limit > MAX_PAGE_JOBS) refuse(`the limit of list is ${limit}: use up to ${MAX_PAGE_JOBS}, and continue with next`)
  const start = after === undefined || after === null ? 0 : positionAfter(index, after)
  let bytes = 0
  const jobs = index
    .slice(start, start + limit)
    .filter((job, at) => (bytes += sizeOf(job)) <= MAX_PAGE_BYTES || at === 0)
  const last = jobs.at(-1)
  return { jobs, next: last === undefined || start + jobs.length === index.size ? null : `${last.at}_${last.place}` }
}

function positionAfter(index: SortedBlocks<Job>, cursor: string): number {
  if (typeof cursor !== 'string' || !/^\d+_\d+$/.test(cursor)) {
    refuse(`after is ${show(cursor)}: use next of the previous page`)
  }
  const [at, place] = cursor.split('_').map(Number) as [number, number]
  return index.countOf((job) => job.at < at || (job.at === at && job.place <= place))
}

/**
 * Returns the oldest jobs in a state. Uses the state's index when that is cheaper than scanning past the queue's other
 * jobs.
 */
export function oldestOf(
  queues: Queues,
  { table, state, limit }: { readonly table: QueueTable; readonly state: JobStage; readonly limit: number },
): readonly Job[] {
  const count = table.counts[state]
  const wanted = Math.min(limit, count)
  if (wanted === 0) return []
  if (table.jobs.size - count > Math.max(count, CHEAP_SKIPS)) return lowestNumbers(queues.indexOf(table, state), wanted)
  const found: Job[] = []
  for (const job of table.jobs.values()) {
    if (job.state === state && job.eviction !== 'idOnly' && found.push(job) === wanted) break
  }
  return found
}

/** Describes the jobs of an unbounded list. Beyond `MAX_DECODED_BYTES`, data and results are decoded on each read. */
export function infosOf<Info extends { readonly data: unknown; readonly result?: unknown }>(
  jobs: readonly Job[],
  infoOf: (job: Job) => Info,
): readonly Info[] {
  let decodedBytes = 0
  return jobs.map((job) => {
    const info = infoOf(job)
    for (const field of ['data', 'result'] as const) {
      const bytes = decodedBytesOf(info[field])
      decodedBytes += bytes
      if (decodedBytes > MAX_DECODED_BYTES && bytes > GETTER_BYTES) {
        Object.defineProperty(info, field, getterOf(job[field]))
      }
    }
    return info
  })
}

function getterOf(kept: KeptBytes): PropertyDescriptor {
  return { get: () => storedValue(bytesOfKept(kept)).value }
}

function lowestNumbers(index: SortedBlocks<Job>, wanted: number): readonly Job[] {
  const lowest = (jobs: Job[]): Job[] => jobs.sort((one, other) => one.number - other.number).slice(0, wanted)
  let found: Job[] = []
  let bound = Number.POSITIVE_INFINITY
  index.forEach((job) => {
    if (job.number >= bound || found.push(job) < 2 * wanted) return
    found = lowest(found)
    bound = (found.at(-1) as Job).number
  })
  return lowest(found)
}
