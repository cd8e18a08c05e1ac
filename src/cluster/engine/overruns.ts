// Reports tasks that keep running after their signal has aborted. Nothing can stop such a task, and no other process
// can see that it is still running.
import { unwatchAbort, watchAbort } from '../../base/abort-watch.js'
import { oneLine } from '../../base/values.js'
import type { Liveness, LivenessOptions } from './liveness.js'

/** How long a task may continue after its signal has aborted before it is reported, in ms. */
const OVERRUN_MS = 2_000

/** What a task runs under. */
export interface TaskSubject {
  readonly kind: 'lock' | 'role' | 'job'
  readonly name: string
}

export class Overruns {
  readonly #options: Pick<LivenessOptions, 'node' | 'logger'>
  readonly #liveness: Liveness
  readonly #stuck = new Set<TaskSubject>()

  constructor(options: Pick<LivenessOptions, 'node' | 'logger'>, liveness: Liveness) {
    this.#options = options
    this.#liveness = liveness
  }

  /** Returns the sorted names of the locks or roles whose task has been reported and is still running. */
  stuck(kind: TaskSubject['kind']): readonly string[] {
    return [...new Set([...this.#stuck].filter((subject) => subject.kind === kind).map(({ name }) => name))].sort()
  }

  /** Runs the task, and reports it if it outlasts the signal. */
  async watch<T>(subject: TaskSubject, signal: AbortSignal, task: () => Promise<T> | T): Promise<T> {
    let ended = null as AbortController | null
    const onAbort = (): void => {
      ended = new AbortController()
      void this.#reportUnless(ended.signal, subject)
    }
    watchAbort(signal, onAbort)
    try {
      return await task()
    } finally {
      unwatchAbort(signal, onAbort)
      ended?.abort()
      this.#stuck.delete(subject)
    }
  }

  async #reportUnless(ended: AbortSignal, subject: TaskSubject): Promise<void> {
    const { kind, name } = subject
    const { node, logger } = this.#options
    const isLost = !this.#liveness.lease.isValid
    // A `once` job that exceeds `forMs` is recorded as failed, and blocks nothing.
    if (kind === 'job' && !isLost) return
    await this.#liveness.waiters.pause(OVERRUN_MS, ended)
    if (ended.aborted || this.#liveness.isClosed) return
    this.#stuck.add(subject)
    const text = `A task is still running after its signal aborted: ${consequenceOf(subject, isLost)}`
    logger.warn(
      { node: node.id, task: name, afterMs: OVERRUN_MS },
      oneLine(`${text}. Return from the task when its signal aborts`),
    )
  }
}

function consequenceOf({ kind, name }: TaskSubject, isLost: boolean): string {
  if (!isLost) return `the ${kind} '${name}' can't move until the task returns`
  if (kind === 'lock') return `another process may hold the lock '${name}' too, or be waiting for this task`
  const overlap = `another process may be running the ${kind} '${name}' too`
  return kind === 'role' ? `${overlap}, and this one won't take the role again until the task returns` : overlap
}
