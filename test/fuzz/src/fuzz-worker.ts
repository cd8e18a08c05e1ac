// A thread of `npm run fuzz`: runs one target and ends. It notes the seed of each input before it begins, so that the main thread can
// name the input on which it hangs or runs out of memory.
import { parentPort, workerData } from 'node:worker_threads'
import { fuzzTarget } from './harness/fuzz-target.js'
import { targetsWith } from './target-lists.js'

/** What the thread is started with. */
export interface WorkerSettings {
  readonly target: string
  /** Where it may be found, besides the list of the library. */
  readonly lists: readonly string[]
  readonly firstSeed: bigint
  readonly inputs: number
  readonly forMs: number
  /** The seed of the input under way. */
  readonly current: BigUint64Array
}

const { target, lists, firstSeed, inputs, forMs, current } = workerData as WorkerSettings
const found = (await targetsWith(lists)).find(({ name }) => name === target)
if (found === undefined) throw new TypeError(`there is no target '${target}'`)
const onSeed = (seed: bigint): void => void Atomics.store(current, 0, seed)
parentPort?.postMessage(await fuzzTarget(found, { firstSeed, inputs, forMs, onSeed }))
