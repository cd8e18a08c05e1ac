// Selects the jobs for BullMQ's `queue.clean` from the local state. The scan stops at the caller's limit, and yields to
// the event loop between pages.
import type { Engine } from '../cluster/engine/engine.js'
import type { Stage } from '../cluster/state/bullmq/commands.js'
import { type BullJob, hasEnded } from '../cluster/state/bullmq/job.js'
import type { BullTable } from '../cluster/state/bullmq/table.js'
import { TimeSlices } from '../node/platform/time-slices.js'

const PAGE_JOBS = 512

interface Request {
  readonly stage: Stage
  /** Only jobs with a timestamp up to this time are cleaned, in ms since the epoch. */
  readonly until: number
  /** Maximum number of jobs to clean; 0 for no limit. */
  readonly limit: number
}

export async function jobsToClean(engine: Engine, table: BullTable, request: Request): Promise<readonly BullJob[]> {
  const { stage, until, limit } = request
  const cleansFinished = engine.versions.has('bullmqFixes')
  const isSpared = (job: BullJob): boolean => table.isScheduled(job) && !(cleansFinished && hasEnded(job))
  const jobs = table.stages[stage]
  const slices = new TimeSlices(engine.clock)
  const found: BullJob[] = []
  const most = limit > 0 ? limit : Number.POSITIVE_INFINITY
  // Visit at most as many jobs as exist now, so that newly added jobs can't keep the scan running forever.
  let left = jobs.size
  for (let page = jobs.slice(0, PAGE_JOBS); page.length > 0;) {
    for (const job of page) {
      if (left-- === 0 || (isSortedByDate(job) && job.rank > until)) return found
      if (dateOf(job) <= until && !job.run?.isLocked && !isSpared(job) && found.push(job) >= most) return found
      if (slices.isOver()) await slices.next()
    }
    // Find the next page by the last job's sort key, because jobs may be added or removed while the scan yields.
    const { rank, place } = page.at(-1) as BullJob
    const start = jobs.countOf((job) => job.rank < rank || (job.rank === rank && job.place <= place))
    page = jobs.slice(start, start + PAGE_JOBS)
  }
  return found
}

function isSortedByDate(job: BullJob): boolean {
  return hasEnded(job) || job.stage === 'waiting-children'
}

/** Returns the timestamp from which `clean` measures the job's age. */
function dateOf(job: BullJob): number {
  if (isSortedByDate(job)) return job.rank
  return job.stage === 'prioritized' ? job.timestamp : (job.processedOn ?? job.timestamp)
}
