// The unfinished jobs of one queue that have a deduplication key. Jobs with the same key run one at a time, because an
// earlier run that ended last would overwrite the work of a later one. So only one job per key is passed on to the
// ready queue, and only while none runs.
import type { PartContext } from '../part.js'
import { FEATURES } from '../versions.js'
import type { AddCommand } from './commands.js'
import type { Job } from './job.js'
import { LONGEST_RETRY_MS } from './limits.js'
import type { ReadyQueue } from './ready-queue.js'
import { SortedBlocks } from './sorted-blocks.js'

/** The jobs of one key. Each set has the waiting ones, then the delayed ones, and is null while it is empty. */
interface Holders {
  /** There are several only if a job was returned to the queue. */
  unstarted: SortedBlocks<Job> | null
  retries: SortedBlocks<Job> | null
  running: number
}

const waitingFirst = (one: Job, other: Job): number =>
  Number(one.state === 'delayed') - Number(other.state === 'delayed') || one.number - other.number

export class DeduplicationKeys {
  readonly #readyQueue: ReadyQueue
  readonly #all = new Map<string, Holders>()

  constructor(readyQueue: ReadyQueue) {
    this.#readyQueue = readyQueue
  }

  /** Returns the waiting or delayed job that has this key. From state version 6, a retry doesn't match. */
  queuedWith(key: string, version: number): Job | undefined {
    const holders = this.#all.get(key)
    return version < FEATURES.separateRetries.version ? holders && firstOf(holders) : holders?.unstarted?.first
  }

  /** Delays a new job while several with its key await a retry, so that it collects changes instead of failing too. */
  withBackoff(command: AddCommand, key: string): AddCommand {
    const retries = this.#all.get(key)?.retries
    const inMs = retries?.first ? Math.min((retries.size - 1) * retries.first.retryMs, LONGEST_RETRY_MS) : 0
    return inMs > (command.inMs ?? 0) ? { ...command, inMs } : command
  }

  /** Takes the place of `ReadyQueue.count` for a job that has a key. */
  count(job: Job, by: 1 | -1): void {
    const holders = this.#all.get(job.key) ?? { unstarted: null, retries: null, running: 0 }
    this.#countNext(holders, -1)
    if (job.state === 'running') holders.running += by
    else {
      const kind = job.failures + job.stalls > 0 ? 'retries' : 'unstarted'
      const queued = holders[kind] ?? new SortedBlocks(waitingFirst)
      queued[by === 1 ? 'add' : 'delete'](job)
      holders[kind] = queued.size > 0 ? queued : null
    }
    if (job.state !== 'waiting') this.#readyQueue.count(job, by)
    this.#countNext(holders, 1)
    if (holders.running > 0 || firstOf(holders) !== undefined) this.#all.set(job.key, holders)
    else this.#all.delete(job.key)
  }

  #countNext(holders: Holders, by: 1 | -1): void {
    const next = firstOf(holders)
    if (holders.running === 0 && next?.state === 'waiting') this.#readyQueue.count(next, by)
  }
}

function firstOf({ unstarted, retries }: Holders): Job | undefined {
  const job = unstarted?.first
  const retry = retries?.first
  return job === undefined || (retry !== undefined && waitingFirst(retry, job) < 0) ? retry : job
}

/** Returns the deduplication key that applies to a new job; empty if there is none. */
export function deduplicationKeyOf({ id, key }: AddCommand, { version }: PartContext): string {
  return key === undefined || id !== undefined || version < FEATURES.deduplicationKeys.version ? '' : key
}
