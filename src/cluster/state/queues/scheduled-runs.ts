// Counts the jobs of each schedule of one queue, so that hung runs can't take every worker, nor failing ones pile up.
// A scheduled job is recognized by its id, which also covers the jobs that were added under earlier state versions.
import { isIdOfRun, type Job } from './job.js'

/** What `ScheduledRuns` reads of its queue. */
interface Queue {
  readonly slots: number
  readonly schedules: ReadonlyMap<string, unknown>
}

export class ScheduledRuns {
  readonly #running = new Map<string, number>()
  readonly #retrying = new Map<string, number>()

  /** Returns how many jobs of the named schedule are running. */
  runningCount(name: string): number {
    return this.#running.get(name) ?? 0
  }

  /** Returns how many jobs of the named schedule wait for a retry. */
  retryingCount(name: string): number {
    return this.#retrying.get(name) ?? 0
  }

  /** Adds a job that is running or waits for a retry (`by` is 1), or removes it (-1). */
  adjustCount({ id, state }: Job, by: 1 | -1): void {
    if (!isIdOfRun(id)) return
    const name = id.slice(0, id.lastIndexOf('@'))
    const counts = state === 'running' ? this.#running : this.#retrying
    const count = (counts.get(name) ?? 0) + by
    if (count > 0) counts.set(name, count)
    else counts.delete(name)
  }

  /**
   * Returns whether a schedule's running jobs hold at least as many slots as all schedules together leave free. So one
   * schedule takes at most half of the slots, and a second one half of the rest. A single slot can't be shared.
   */
  hasUsedShare({ slots, schedules }: Queue, name: string): boolean {
    let left = slots
    for (const [other, count] of this.#running) if (schedules.has(other)) left -= count
    return slots > 1 && this.runningCount(name) >= left
  }
}

/** Returns the id of the job that a schedule adds for a due time. */
export function idOfRun({ name, dueAt }: { readonly name: string; readonly dueAt: number }): string {
  return `${name}@${dueAt}`
}
