// Detects whether a call comes from a role's own task, which must not wait for that task to end.
import { AsyncLocalStorage } from 'node:async_hooks'

const storage = new AsyncLocalStorage<object>()

export class TaskContext {
  /** Identifies the current run, because the timers of an earlier run keep their context. */
  #run: object | null = null

  /** Whether the caller is the running task, or something that it has started. */
  get isCurrent(): boolean {
    return storage.getStore() === this.#run
  }

  /** Runs the task in this context. Runs must not overlap. */
  async run(task: () => Promise<void> | void): Promise<void> {
    this.#run = {}
    try {
      await storage.run(this.#run, task)
    } finally {
      this.#run = null
    }
  }
}
