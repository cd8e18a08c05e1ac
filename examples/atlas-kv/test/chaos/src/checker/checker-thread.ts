// Runs the history checker on a worker thread.
import { Worker } from 'node:worker_threads'
import type { FinalData, Verdict } from './check-history.js'
import type { CheckerTask } from './checker-worker.js'

/** @param finals - the final data of each node; empty while the run is in progress */
export async function checkOnThread(path: string, finals: readonly FinalData[] = []): Promise<Verdict> {
  const workerData: CheckerTask = { path, finals }
  const worker = new Worker(new URL('./checker-worker.js', import.meta.url), { workerData, execArgv: [] })
  return await new Promise((resolve, reject) => {
    worker.once('message', resolve)
    worker.once('error', reject)
    worker.once('exit', (code) => reject(new Error(`the judge ended with ${code} and no verdict`)))
  })
}
