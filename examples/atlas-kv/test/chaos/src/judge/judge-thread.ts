// Has a history judged on another thread.
import { Worker } from 'node:worker_threads'
import type { FinalData, Verdict } from './judge.js'
import type { JudgeTask } from './judge-worker.js'

/** @param finals - what the nodes hold in the end; none while the run goes on */
export async function judgeOnThread(path: string, finals: readonly FinalData[] = []): Promise<Verdict> {
  const workerData: JudgeTask = { path, finals }
  const worker = new Worker(new URL('./judge-worker.js', import.meta.url), { workerData, execArgv: [] })
  return await new Promise((resolve, reject) => {
    worker.once('message', resolve)
    worker.once('error', reject)
    worker.once('exit', (code) => reject(new Error(`the judge ended with ${code} and no verdict`)))
  })
}
