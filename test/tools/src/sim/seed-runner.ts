// Distributes seeds across worker threads. A result depends only on its seed, so the thread count affects only speed.
// Results are delivered in seed order.
import { availableParallelism } from 'node:os'
import { runSeedGuarded } from './guarded-run.js'
import type { SeedResult } from './run-seed.js'
import { type SeedRequest, SeedThread } from './seed-thread.js'

/** Minimum number of seeds per worker thread. With fewer, starting the thread costs more than it saves. */
const MIN_SEEDS_PER_THREAD = 16

/** Maximum number of threads, regardless of core count. */
const MAX_THREADS = 8

interface SeedRange extends Omit<SeedRequest, 'seed'> {
  readonly firstSeed: bigint
  readonly seedCount: number
}

/** Returns the number of threads to use for `seedCount` seeds. */
export function threadsFor(seedCount: number): number {
  return Math.max(1, Math.min(MAX_THREADS, availableParallelism(), Math.floor(seedCount / MIN_SEEDS_PER_THREAD)))
}

/** Runs all seeds and calls `onResult` once per seed, in seed order. */
export async function runSeeds(range: SeedRange, onResult: (result: SeedResult) => void): Promise<void> {
  const { firstSeed, seedCount, profile, like, bug, wantsHistory } = range
  const kind = { profile, like, bug, wantsHistory }
  const threadCount = threadsFor(seedCount)
  if (threadCount < 2) {
    for (let at = 0; at < seedCount; at++) onResult(await runSeedGuarded(firstSeed + BigInt(at), kind))
    return
  }
  const threads = Array.from({ length: threadCount }, () => new SeedThread())
  try {
    await runOn(threads, { count: seedCount, orderAt: (at) => ({ ...kind, seed: firstSeed + BigInt(at) }) }, onResult)
  } finally {
    await Promise.all(threads.map((thread) => thread.close()))
  }
}

/** Dispatches each run to the next idle thread and calls `onResult` once per run, in the original order. */
export async function runOn(
  threads: readonly SeedThread[],
  { count, orderAt }: { readonly count: number; readonly orderAt: (at: number) => SeedRequest },
  onResult: (result: SeedResult) => void,
): Promise<void> {
  const ordered = new InOrder(onResult)
  let next = 0
  const work = async (thread: SeedThread): Promise<void> => {
    for (let at = next++; at < count; at = next++) ordered.add(at, await thread.run(orderAt(at)))
  }
  await Promise.all(threads.map(work))
}

/** Buffers each result until the results of all earlier seeds have arrived. */
class InOrder {
  readonly #onResult: (result: SeedResult) => void
  readonly #held = new Map<number, SeedResult>()
  #next = 0

  constructor(onResult: (result: SeedResult) => void) {
    this.#onResult = onResult
  }

  add(at: number, result: SeedResult): void {
    this.#held.set(at, result)
    for (let held = this.#held.get(this.#next); held !== undefined; held = this.#held.get(this.#next)) {
      this.#held.delete(this.#next)
      this.#next += 1
      this.#onResult(held)
    }
  }
}
