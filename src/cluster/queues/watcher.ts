// One reader of a queue's changes. If it falls too far behind, it gets what is buffered, and then an error.
import { RaftError } from '../../base/errors.js'
import { Stream } from '../engine/stream.js'
import { type Job, sizeOf } from '../state/queues/job.js'

/** Limits on the changes that one watcher may leave unread. */
const UNREAD_CHANGES = 100_000
const UNREAD_BYTES = 64 * 1024 * 1024

type Change = readonly [job: Job, isCancelled: boolean]

export class QueueWatcher<Info> extends Stream<Info> {
  readonly #queue: string
  readonly #infoOf: (...change: Change) => Info
  readonly #leave: () => void
  /** The changes that are being delivered, newest first. They no longer count toward the limits. */
  #batch: Change[] = []
  #unread: Change[] = []
  #unreadBytes = 0
  #isBehind = false

  constructor(queue: string, infoOf: (...change: Change) => Info, leave: () => void) {
    super()
    this.#queue = queue
    this.#infoOf = infoOf
    this.#leave = leave
  }

  push(job: Job, isCancelled: boolean): void {
    this.#unreadBytes += sizeOf(job)
    this.#isBehind ||= this.#unread.length >= UNREAD_CHANGES || this.#unreadBytes > UNREAD_BYTES
    if (!this.#isBehind) this.#unread.push([job, isCancelled])
    this.wake?.()
  }

  protected read(): Info | null {
    if (this.#batch.length === 0) {
      this.#batch = this.#unread.reverse()
      this.#unread = []
      this.#unreadBytes = 0
    }
    const change = this.#batch.pop()
    if (change !== undefined) return this.#infoOf(...change)
    const text = `a watcher of queue '${this.#queue}' reads too slowly: watch again, and do less for each change`
    if (this.#isBehind) this.end(new RaftError('RAFT_OVERLOADED', text))
    return null
  }

  protected release(): void {
    this.#batch = this.#unread = []
    this.#leave()
  }
}
