// Distributes models across worker threads, largest first. Results depend only on the model, not on thread scheduling.
import { availableParallelism } from 'node:os'
import { Worker } from 'node:worker_threads'
import type { Model } from '../../../../dist/testing/model-checker/model.js'
import type { ModelWorkerMessage, ModelWorkerSettings } from './model-worker.js'

/** Maximum number of threads regardless of core count, because each holds a model's states in memory. */
const MAX_THREADS = 4

interface RunnerOptions {
  readonly bug: string | undefined
  readonly onMessage: (message: ModelWorkerMessage) => void
}

/** Explores all models and reports each result as soon as it is ready. */
export async function runModels(models: readonly Model[], options: RunnerOptions): Promise<void> {
  const waiting = [...models]
  const threads = Math.min(MAX_THREADS, availableParallelism(), models.length)
  await Promise.all(Array.from({ length: threads }, () => runThread(waiting, options)))
}

function runThread(waiting: Model[], { bug, onMessage }: RunnerOptions): Promise<void> {
  const workerData: ModelWorkerSettings = { bug }
  const worker = new Worker(new URL('./model-worker.js', import.meta.url), { workerData })
  const give = (): void => worker.postMessage(waiting.shift()?.name ?? null)
  return new Promise((resolve, reject) => {
    worker.on('message', (message: ModelWorkerMessage) => {
      onMessage(message)
      if (message.type === 'result') give()
    })
    worker.on('error', reject)
    worker.on('exit', (code) => {
      if (code === 0) resolve()
      else reject(new Error(`a thread of the model checker ended with exit code ${code}`))
    })
    give()
  })
}
