// Entry point of the checker's worker thread, which keeps checking from blocking the clients or the proxied links
// between nodes.
import { parentPort, workerData } from 'node:worker_threads'
import { readHistory } from './history.js'
import { type FinalData, checkHistory } from './check-history.js'

/** The `workerData` passed to the checker thread. */
export interface CheckerTask {
  readonly path: string
  readonly finals: readonly FinalData[]
}

const { path, finals } = workerData as CheckerTask
parentPort?.postMessage(checkHistory(await readHistory(path), finals))
