// The judge on a thread of its own, where it holds up neither the clients nor the links between the nodes.
import { parentPort, workerData } from 'node:worker_threads'
import { readHistory } from './history.js'
import { type FinalData, judge } from './judge.js'

/** What the thread is started with. */
export interface JudgeTask {
  readonly path: string
  readonly finals: readonly FinalData[]
}

const { path, finals } = workerData as JudgeTask
parentPort?.postMessage(judge(await readHistory(path), finals))
