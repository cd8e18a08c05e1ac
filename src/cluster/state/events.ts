// The events that ClusterState emits on its own node; none of them is replicated. They are emitted once an entry is
// fully applied, so that a listener may read the state. Entries replayed after a restart emit them again.
import { GuardedEmitter } from '../../node/platform/guarded-emitter.js'
import type { Incarnation } from './part.js'
import type { BullJob } from './bullmq/job.js'
import type { Job } from './queues/job.js'
import type { Schedule } from './queues/queue-table.js'

export interface StateEvents {
  /** A process was heard, for the first time or again. */
  heard: (process: Incarnation) => void
  /** Everything it held is released. */
  ended: (process: Incarnation) => void
  /** The process with this id closed cleanly. */
  closed: (id: string) => void
  /** A ticket got what it waited for. */
  granted: (process: Incarnation, ticket: number) => void
  /** The job of `once` that was taken with this token never began, and is free again. */
  withdrawn: (key: string, token: number) => void
  /** The named map changed and now has this version. A null key means that its history started over. */
  changed: (map: string, key: string | null, version: number) => void
  /** A job of a queue is new, or has changed. */
  job: (job: Job) => void
  /** A job of a queue was cancelled. This is how it was before. */
  cancelled: (job: Job) => void
  /** These queues of BullMQ have changed, and these jobs of them were given to clients. */
  bullmq: (queues: readonly string[], given: readonly BullJob[]) => void
  /** A schedule waits for the date of its next run. */
  undated: (schedule: Schedule) => void
  /** A schedule is gone, or now uses an interval: no process is asked for its dates any more. */
  unruled: (schedule: Schedule) => void
  /** A process says that it can apply a version that isn't in force yet. */
  knows: (process: Incarnation, version: number) => void
  /** Another version is in force. */
  raised: () => void
  /** The next entry has this timestamp, more than a second after the last one. Emitted before it is applied. */
  gap: (timestamp: number) => void
  /** The whole state was replaced: anything waiting for an event may have missed it. */
  restored: () => void
}

type Told = {
  readonly [Name in keyof StateEvents]: readonly [Name, ...Parameters<StateEvents[Name]>]
}[keyof StateEvents]

export class StateEmitter extends GuardedEmitter<StateEvents> {
  #waiting: Told[] = []
  /** Where errors of listeners go. */
  report: (error: unknown) => void = () => {}

  /** For the parts: the event is emitted once the entry is fully applied. */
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
