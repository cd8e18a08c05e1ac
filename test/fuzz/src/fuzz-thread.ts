// Runs one target on a thread of its own, which can be stopped when an input never ends, and whose heap is limited.
import { Worker } from 'node:worker_threads'
import type { FuzzResult, FuzzRun } from './harness/fuzz-target.js'
import type { WorkerSettings } from './fuzz-worker.js'

/** An input that takes longer never ends, as far as a user can tell. */
const HANG_MS = 30_000
const MOST_HEAP_MB = 1024

/** Never rejects: a thread that dies is a fault of the input that it had. */
export async function fuzzOnThread(
  target: string,
  lists: readonly string[],
  { firstSeed, inputs, forMs }: FuzzRun,
): Promise<FuzzResult> {
  const current = new BigUint64Array(new SharedArrayBuffer(8))
  current[0] = firstSeed
  const workerData: WorkerSettings = { target, lists, firstSeed, inputs, forMs, current }
  const worker = new Worker(new URL('./fuzz-worker.js', import.meta.url), {
    workerData,
    resourceLimits: { maxOldGenerationSizeMb: MOST_HEAP_MB },
  })
  const died = (what: string): FuzzResult => {
    const seed = Atomics.load(current, 0)
    const fault = { target, seed, what, input: new Uint8Array(0) }
    return { target, inputs: Number(seed - firstSeed), taken: 0, peakBytes: 0, faults: [fault] }
  }
  return await new Promise((resolve) => {
    let seen = firstSeed
    const watch = setInterval(() => {
      const now = Atomics.load(current, 0)
      if (now === seen) end(died(`it takes longer than ${HANG_MS / 1_000} seconds`))
      seen = now
    }, HANG_MS)
    const end = (result: FuzzResult): void => {
      clearInterval(watch)
      resolve(result)
      void worker.terminate()
    }
    worker.once('message', (result: FuzzResult) => end(result))
    worker.once('error', (error) => end(died(`the thread ended: ${String(error)}`)))
    worker.once('exit', (code) => end(died(`the thread ended with ${code}`)))
  })
}
