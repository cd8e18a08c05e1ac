// Counts the library's function calls, and the bytes that the process allocates, during a piece of work. Calls come from
// V8's precise coverage. Bytes are the growth of the young generation and of buffers, which is exact while nothing is
// collected.
import { Session } from 'node:inspector/promises'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { GCProfiler, getHeapSpaceStatistics } from 'node:v8'
import type { MeasuredLoad } from './loads.js'

/** The flags that a process with a `Meter` needs. */
export const METER_FLAGS: readonly string[] = [
  // All objects of a load go into the young generation and fit there, and no collection continues in the background.
  '--no-allocation-site-pretenuring',
  '--expose-gc',
  '--min-semi-space-size=128',
  '--max-semi-space-size=128',
  '--no-incremental-marking',
  '--single-threaded-gc',
  // Only the interpreter runs: compilers remove allocations, at moments that depend on the machine's speed.
  '--no-opt',
  '--no-maglev',
  '--no-sparkplug',
  '--no-flush-bytecode',
  '--no-lazy-feedback-allocation',
  '--random-seed=1',
]

export class Meter {
  readonly #session = new Session()
  readonly #libraryUrl: string

  private constructor(checkout: string) {
    this.#libraryUrl = `${pathToFileURL(join(checkout, 'dist')).href}/`
  }

  /** Call this before the library is imported, or V8 doesn't count all of its functions. */
  static async start(checkout: string): Promise<Meter> {
    const meter = new Meter(checkout)
    meter.#session.connect()
    await meter.#session.post('Profiler.enable')
    await meter.#session.post('Profiler.startPreciseCoverage', { callCount: true })
    return meter
  }

  /** Resolves with the cost of `work` divided by `writeCount`. @throws Error if garbage was collected meanwhile */
  async measure(name: string, work: () => Promise<unknown>, writeCount: number): Promise<MeasuredLoad> {
    await this.#takeCalls()
    startBufferPool()
    collectGarbage()
    const collections = new GCProfiler()
    collections.start()
    const before = usedBytes()
    await work()
    const after = usedBytes()
    if (collections.stop().statistics.length > 0) {
      const advice = 'a write allocates far more than before, or the load has too many writes'
      throw new Error(`${name}: a garbage collection ran, so the allocated bytes are unknown: ${advice}`)
    }
    const calls = [...(await this.#takeCalls())]
    return {
      cost: {
        calls: calls.reduce((sum, [, count]) => sum + count, 0) / writeCount,
        heapBytes: (after.heap - before.heap) / writeCount,
        bufferBytes: (after.buffers - before.buffers) / writeCount,
      },
      functions: Object.fromEntries(calls.map(([key, count]) => [key, count / writeCount])),
    }
  }

  /** Resolves with the calls since the last time, by `FILE FUNCTION`. */
  async #takeCalls(): Promise<ReadonlyMap<string, number>> {
    const { result } = await this.#session.post('Profiler.takePreciseCoverage')
    const calls = new Map<string, number>()
    for (const { url, functions } of result.filter((script) => script.url.startsWith(this.#libraryUrl))) {
      for (const { functionName, ranges } of functions) {
        const key = `${url.slice(this.#libraryUrl.length)} ${functionName || '(anonymous)'}`
        calls.set(key, (calls.get(key) ?? 0) + (ranges[0]?.count ?? 0))
      }
    }
    return calls
  }
}

/** Node cuts small buffers from a pool, whose fill level depends on all that came before, such as the length of paths. */
function startBufferPool(): void {
  const pool = Buffer.allocUnsafe(1).buffer
  while (Buffer.allocUnsafe(1).buffer === pool);
}

function collectGarbage(): void {
  if (globalThis.gc === undefined) throw new Error('the process was started without METER_FLAGS')
  // The second collection completes the sweeping of the first.
  globalThis.gc()
  globalThis.gc()
}

/** The old generation is left out: it gets only V8's own data, and its reported size varies by up to a page. */
function usedBytes(): { readonly heap: number; readonly buffers: number } {
  const young = getHeapSpaceStatistics().filter((space) => space.space_name.startsWith('new_'))
  const heap = young.reduce((sum, space) => sum + space.space_used_size, 0)
  return { heap, buffers: process.memoryUsage().arrayBuffers }
}
