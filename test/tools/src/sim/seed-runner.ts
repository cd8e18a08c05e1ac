// Spreads seeds over threads. A result depends only on its seed, so the number of threads only changes the time. Results are
// passed on in the order of the seeds.
import { availableParallelism } from 'node:os'
import { runSeedGuarded } from './guarded-run.js'
import type { SeedResult } from './run-seed.js'
import { type SeedOrder, SeedThread } from './seed-thread.js'

/** Fewer seeds than this are run in this thread, because another one would cost more than it saves. */
const SEEDS_WORTH_A_THREAD = 16

/** Maximum number of threads, whatever the machine has. */
const MAX_THREADS = 8

interface SeedRange extends Omit<SeedOrder, 'seed'> {
  readonly firstSeed: bigint
  readonly seedCount: number
}

/** Number of threads for this many seeds. */
export function threadsFor(seedCount: number): number {
  return Math.max(1, Math.min(MAX_THREADS, availableParallelism(), Math.floor(seedCount / SEEDS_WORTH_A_THREAD)))
}

/** Runs all seeds; `onResult` is called once for each, in their order. */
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

/** Gives each order to the next thread that is free; `onResult` is called once for each, in their order. */
export async function runOn(
  threads: readonly SeedThread[],
  { count, orderAt }: { readonly count: number; readonly orderAt: (at: number) => SeedOrder },
  onResult: (result: SeedResult) => void,
): Promise<void> {
  const ordered = new InOrder(onResult)
  let next = 0
  const work = async (thread: SeedThread): Promise<void> => {
    for (let at = next++; at < count; at = next++) ordered.add(at, await thread.run(orderAt(at)))
  }
  await Promise.all(threads.map(work))
}

/** Holds a result back until those of all earlier seeds are there. */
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
