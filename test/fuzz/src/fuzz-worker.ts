// Worker thread for `npm run fuzz`: runs one target and exits. It publishes the seed before each input, so that the
// main thread can identify the input that caused a hang or exhausted the heap.
import { parentPort, workerData } from 'node:worker_threads'
import { fuzzTarget } from './harness/fuzz-target.js'
import { targetsWith } from './target-lists.js'

/** The `workerData` passed to the thread. */
export interface WorkerSettings {
  readonly target: string
  /** Extra modules to search for the target, in addition to the library's own targets. */
  readonly lists: readonly string[]
  readonly firstSeed: bigint
  readonly inputs: number
  readonly forMs: number
  /** Seed of the input being processed, shared with the main thread. */
  readonly current: BigUint64Array
}

const { target, lists, firstSeed, inputs, forMs, current } = workerData as WorkerSettings
const found = (await targetsWith(lists)).find(({ name }) => name === target)
if (found === undefined) throw new TypeError(`there is no target '${target}'`)
const onSeed = (seed: bigint): void => void Atomics.store(current, 0, seed)
parentPort?.postMessage(await fuzzTarget(found, { firstSeed, inputs, forMs, onSeed }))
