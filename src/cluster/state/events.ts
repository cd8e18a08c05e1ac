// What ClusterState tells on its own node: nothing of it is replicated. It tells when an entry is applied whole, so that a
// listener may read the state. Entries from before a start are told again at the next one.
import { GuardedEmitter } from '../../node/platform/guarded-emitter.js'
import type { ProcessKey } from './part.js'
import type { BullJob } from './queues/bullmq/job.js'
import type { Job } from './queues/job.js'
import type { Schedule } from './queues/queue-table.js'

export interface StateEvents {
  /** A process was heard, for the first time or again. */
  heard: (process: ProcessKey) => void
  /** All that it held is free. */
  ended: (process: ProcessKey) => void
  /** The process of this id ended in good order. */
  closed: (id: string) => void
  /** A ticket got what it waited for. */
  granted: (process: ProcessKey, ticket: number) => void
  /** The job of `once` that was taken with this token never began, and is free again. */
  withdrawn: (key: string, token: number) => void
  /** A change of the map of that name, which has this version now. Key null: its history began anew. */
  changed: (map: string, key: string | null, version: number) => void
  /** A job of a queue is new, or has changed. */
  job: (job: Job) => void
  /** A job of a queue was cancelled. This is how it was before. */
  cancelled: (job: Job) => void
  /** These queues of BullMQ have changed, and these jobs of them were given to clients. */
  bullmq: (queues: readonly string[], given: readonly BullJob[]) => void
  /** A schedule waits for the date of its next run. */
  undated: (schedule: Schedule) => void
  /** A schedule is gone, or has an interval now: no process is asked for its dates any more. */
  unruled: (schedule: Schedule) => void
  /** A process says that it can apply a version that isn't in force yet. */
  knows: (process: ProcessKey, version: number) => void
  /** Another version is in force. */
  raised: () => void
  /** The next entry has this timestamp, more than a second after the last one. Told before it is applied. */
  gap: (timestamp: number) => void
  /** The whole state was replaced: whoever waits for an event may have missed it. */
  restored: () => void
}

type Told = {
  readonly [Name in keyof StateEvents]: readonly [Name, ...Parameters<StateEvents[Name]>]
}[keyof StateEvents]

export class StateNews extends GuardedEmitter<StateEvents> {
  #waiting: Told[] = []
  /** Where errors of listeners go. */
  report: (error: unknown) => void = () => {}

  /** For the parts: it is emitted when the entry is applied whole. */
  readonly tell = (...told: Told): void => {
    this.#waiting.push(told)
  }

  flush(): void {
    if (this.#waiting.length === 0) return
    const all = this.#waiting
    this.#waiting = []
    for (const [name, ...values] of all) this.emit(name, ...(values as never))
  }

  protected override onListenerError(error: unknown): void {
    this.report(error)
  }
}
