// Runs one fuzz target on a worker thread with a limited heap, so that it can be terminated if an input hangs.
import { Worker } from 'node:worker_threads'
import type { FuzzResult, FuzzRun } from './harness/fuzz-target.js'
import type { WorkerSettings } from './fuzz-worker.js'

/** An input that takes longer than this counts as a hang. */
const HANG_MS = 30_000
const MAX_HEAP_MB = 1024

/**
 * Fuzzes one target on a worker thread. Never rejects: a thread crash is reported as a failure of the current input.
 */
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
    resourceLimits: { maxOldGenerationSizeMb: MAX_HEAP_MB },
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
