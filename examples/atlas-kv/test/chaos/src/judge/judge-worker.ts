// Entry point of the checker's worker thread, which keeps checking from blocking the clients or the proxied links
// between nodes.
import { parentPort, workerData } from 'node:worker_threads'
import { readHistory } from './history.js'
import { type FinalData, judge } from './judge.js'

/** The `workerData` passed to the checker thread. */
export interface JudgeTask {
  readonly path: string
  readonly finals: readonly FinalData[]
}

const { path, finals } = workerData as JudgeTask
parentPort?.postMessage(judge(await readHistory(path), finals))
