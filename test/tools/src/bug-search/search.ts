// Runs the hunts on worker threads, one seed per thread at a time.
import { availableParallelism } from 'node:os'
import { Worker } from 'node:worker_threads'
import { type BugSearch, SearchPlan, type SearchResult, type SearchTask } from './search-plan.js'
import type { SearchResponse, SearchRequest } from './search-worker.js'

/** Maximum number of threads, regardless of the core count. */
const MAX_THREADS = 8

/** Runs all hunts, and calls `onResult` as each one finishes. */
export async function runHunts(
  hunts: readonly BugSearch[],
  maxSeeds: number,
  onResult: (result: SearchResult) => void,
): Promise<void> {
  const plan = new SearchPlan(hunts, maxSeeds, onResult)
  const threads = Math.min(MAX_THREADS, availableParallelism())
  await Promise.all(Array.from({ length: threads }, (_, thread) => runThread(plan, thread)))
}

function runThread(plan: SearchPlan, thread: number): Promise<void> {
  const worker = new Worker(new URL('./search-worker.js', import.meta.url))
  let task: SearchTask | null = null
  const give = (): void => {
    task = plan.take(thread)
    const order: SearchRequest | null = task === null ? null : { bug: plan.bugOf(task), seed: plan.seedOf(task) }
    worker.postMessage(order)
  }
  return new Promise((resolve, reject) => {
    worker.on('message', (answer: SearchResponse) => {
      if (task !== null) plan.done(task, answer)
      give()
    })
    worker.on('error', reject)
    worker.on('exit', (code) => {
      const at = task === null ? 'the end' : `seed ${plan.seedOf(task)} of ${plan.bugOf(task)}`
      if (code === 0) resolve()
      else reject(new Error(`a thread ended with exit code ${code} at ${at}`))
    })
    give()
  })
}
