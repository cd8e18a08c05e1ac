// Counts the running jobs of each schedule of one queue, so that a schedule whose runs hang can't take every worker.
// A scheduled job is recognized by its id, which also covers the jobs that were added under earlier state versions.
import type { Job } from './job.js'

const DUE_TIME = /@\d+$/

/** What `ScheduledRuns` reads of its queue. */
interface Queue {
  readonly slots: number
  readonly schedules: ReadonlyMap<string, unknown>
}

export class ScheduledRuns {
  readonly #running = new Map<string, number>()

  /** Returns how many jobs of the named schedule are running. */
  of(name: string): number {
    return this.#running.get(name) ?? 0
  }

  /** Adds a running job (`by` is 1), or removes it (-1). */
  count({ id }: Job, by: 1 | -1): void {
    if (!id.includes('@') || !DUE_TIME.test(id)) return
    const name = id.slice(0, id.lastIndexOf('@'))
    const count = this.of(name) + by
    if (count > 0) this.#running.set(name, count)
    else this.#running.delete(name)
  }

  /**
   * Returns whether a schedule's running jobs hold at least as many slots as all schedules together leave free. So one
   * schedule takes at most half of the slots, and a second one half of the rest. A single slot can't be shared.
   */
  hasUsedShare({ slots, schedules }: Queue, name: string): boolean {
    let left = slots
    for (const [other, count] of this.#running) if (schedules.has(other)) left -= count
    return slots > 1 && this.of(name) >= left
  }
}

/** Returns the id of the job that a schedule adds for a due time. */
export function idOfRun({ name, dueAt }: { readonly name: string; readonly dueAt: number }): string {
  return `${name}@${dueAt}`
}
