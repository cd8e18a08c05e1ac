// A closed-loop load generator: each caller makes its next call as soon as its previous one completes.
import { setTimeout as wait } from 'node:timers/promises'
import { errorText } from '../base/error-text.js'
import { Latencies, type Measured } from './samples.js'
import { watchStalls } from './stalls.js'

export interface Load extends Measured {
  /** Number of successful calls. */
  readonly operations: number
  /** The 99.9th percentile of the latencies. */
  readonly p999Us: number
  /** Longest event loop stall, in ms. NaN unless `watchesStalls` is set, because monitoring adds overhead. */
  readonly stallMs: number
  /** Number of failed calls, which are excluded from the other figures. */
  readonly failed: number
  /** Error message of the first failed call. */
  readonly failure: string | null
}

/** Runs the load. Calls still in flight at the deadline are awaited, and their latency is included. */
export async function closedLoop(options: {
  readonly callers: number
  readonly seconds: number
  readonly call: () => Promise<unknown>
  /** @defaultValue false */
  readonly watchesStalls?: boolean | undefined
  /** Time that a caller waits before each call, which isn't part of its latency. @defaultValue 0 */
  readonly pauseMs?: number
  /** Ends the load early. */
  readonly signal?: AbortSignal
}): Promise<Load> {
  const latencies = new Latencies()
  const longestStallMs = options.watchesStalls === true ? watchStalls() : null
  const began = performance.now()
  const end = began + options.seconds * 1_000
  const { pauseMs = 0 } = options
  let failed = 0
  let failure: string | null = null
  async function caller(): Promise<void> {
    for (let now = began; now < end && options.signal?.aborted !== true;) {
      if (pauseMs > 0) await wait(pauseMs)
      const callBegan = performance.now()
      try {
        await options.call()
        latencies.record(callBegan)
      } catch (error) {
        failed += 1
        failure ??= errorText(error)
        // Back off, or a node that rejects immediately would be starved of CPU time.
        await wait(1)
      }
      now = performance.now()
    }
  }
  await Promise.all(Array.from({ length: options.callers }, caller))
  const stallMs = longestStallMs?.() ?? Number.NaN
  const measured = latencies.measured(performance.now() - began)
  return { ...measured, p999Us: latencies.percentileUs(99.9), operations: latencies.count, stallMs, failed, failure }
}

/**
 * `countedLoop` fails if no call completes for this long, as happens when a call waits for a broadcast that was lost.
 */
const STALL_MS = 30_000

/**
 * Runs a load of exactly `count` calls, and rejects if any call rejects. The load has a fixed count rather than a fixed
 * duration because V8 optimizes a function after a number of calls: equal counts warm up a slow and a fast system
 * equally.
 */
export async function countedLoop(options: {
  readonly callers: number
  readonly count: number
  readonly call: (position: { readonly caller: number; readonly turn: number }) => Promise<unknown>
}): Promise<Measured> {
  const latencies = new Latencies()
  const began = performance.now()
  let left = options.count
  async function run(caller: number): Promise<void> {
    for (let turn = 0; left > 0; turn += 1) {
      left -= 1
      const callBegan = performance.now()
      await options.call({ caller, turn })
      latencies.record(callBegan)
    }
  }
  let watchdog: NodeJS.Timeout | undefined
  const stalled = new Promise((_, reject) => {
    let completed = 0
    watchdog = setInterval(() => {
      if (latencies.count === completed) reject(new Error(`no call has completed for ${STALL_MS} ms`))
      completed = latencies.count
    }, STALL_MS)
  })
  try {
    await Promise.race([stalled, Promise.all(Array.from({ length: options.callers }, (_, caller) => run(caller)))])
  } finally {
    left = 0
    clearInterval(watchdog)
  }
  return latencies.measured(performance.now() - began)
}
