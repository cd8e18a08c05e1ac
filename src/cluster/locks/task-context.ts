// Detects whether a call comes from a role's own task, which must not wait for that task to end. On Node 20 and 22
// `AsyncLocalStorage` hooks every promise, so all tasks share one instance, and it is disabled while none is running.
import { AsyncLocalStorage } from 'node:async_hooks'

const storage = new AsyncLocalStorage<object>()
let runningCount = 0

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
    runningCount += 1
    try {
      await storage.run(this.#run, task)
    } finally {
      this.#run = null
      runningCount -= 1
      if (runningCount === 0) storage.disable()
    }
  }
}
