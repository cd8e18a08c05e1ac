// The unfinished jobs of one queue that have a deduplication key. Jobs with the same key run one at a time, because an
// earlier run that ended last would overwrite the work of a later one. So only one job per key is passed on to the
// ready queue, and only while none runs.
import type { PartContext } from '../part.js'
import { FEATURES } from '../versions.js'
import type { AddCommand } from './commands.js'
import type { Job } from './job.js'
import type { ReadyQueue } from './ready-queue.js'
import { SortedBlocks } from './sorted-blocks.js'

interface Holders {
  /** The waiting jobs, then the delayed ones. There are several only if a job returned to the queue after a run. */
  readonly queued: SortedBlocks<Job>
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

  /** Returns the waiting or delayed job that has this key, if there is one. */
  queuedWith(key: string): Job | undefined {
    return this.#all.get(key)?.queued.first
  }

  /** Takes the place of `ReadyQueue.count` for a job that has a key. */
  count(job: Job, by: 1 | -1): void {
    const holders = this.#all.get(job.key) ?? { queued: new SortedBlocks(waitingFirst), running: 0 }
    this.#countNext(holders, -1)
    if (job.state === 'running') holders.running += by
    else holders.queued[by === 1 ? 'add' : 'delete'](job)
    if (job.state !== 'waiting') this.#readyQueue.count(job, by)
    this.#countNext(holders, 1)
    if (holders.running + holders.queued.size > 0) this.#all.set(job.key, holders)
    else this.#all.delete(job.key)
  }

  #countNext({ queued, running }: Holders, by: 1 | -1): void {
    if (running === 0 && queued.first?.state === 'waiting') this.#readyQueue.count(queued.first, by)
  }
}

/** Returns the deduplication key that applies to a new job; empty if there is none. */
export function deduplicationKeyOf({ id, key }: AddCommand, { version }: PartContext): string {
  return key === undefined || id !== undefined || version < FEATURES.deduplicationKeys.version ? '' : key
}
