// A worker thread that runs one seed at a time. A run that hangs or crashes the thread is reported as a violation for
// its seed, and the next run gets a new thread, so one bad seed can't stop a multi-day search.
import { Worker } from 'node:worker_threads'
import { textOf } from '../../../../dist/base/errors.js'
import { brokenRun } from './guarded-run.js'
import type { SeedResult } from './run-seed.js'
import type { RunKind } from './script-commands.js'

/** A request to run one seed. */
export interface SeedRequest extends RunKind {
  readonly seed: bigint
  readonly wantsHistory?: boolean | undefined
}

/**
 * Watchdog limit; normal runs take seconds at most. It counts ticks rather than elapsed time, so suspending the process
 * doesn't fail a seed.
 */
const MAX_TICKS = 600
const TICK_MS = 1_000

export class SeedThread {
  readonly #program: URL
  #worker: Worker | null = null
  #isClosed = false

  constructor(program: URL = new URL('./sim-worker.js', import.meta.url)) {
    this.#program = program
  }

  /** Runs one seed. Must not be called while another run is in progress. Rejects only after `close`. */
  async run(order: SeedRequest): Promise<SeedResult> {
    if (this.#isClosed) throw new Error('the thread is closed')
    const worker = (this.#worker ??= new Worker(this.#program))
    worker.postMessage(order)
    const answer = await answerOf(worker)
    if (typeof answer !== 'string') return answer
    if (this.#worker === null) throw new Error('the thread is closed')
    this.#worker = null
    await worker.terminate()
    return brokenRun(order.seed, answer)
  }

  async close(): Promise<void> {
    const worker = this.#worker
    this.#isClosed = true
    this.#worker = null
    await worker?.terminate()
  }
}

/** Resolves with the worker's result, or with an error description if the worker hangs or exits. */
function answerOf(worker: Worker): Promise<SeedResult | string> {
  return new Promise((resolve) => {
    let ticks = 0
    const watch = setInterval(() => {
      if (++ticks === MAX_TICKS) end(`the run did not end within ${(MAX_TICKS * TICK_MS) / 1_000} s`)
    }, TICK_MS)
    const onError = (error: unknown): void => end(`the run took its thread down: ${textOf(error)}`)
    const onExit = (code: number): void => end(`the run ended its thread with exit code ${code}`)
    function end(answer: SeedResult | string): void {
      clearInterval(watch)
      worker.off('message', end).off('error', onError).off('exit', onExit)
      resolve(answer)
    }
    worker.on('message', end).on('error', onError).on('exit', onExit)
  })
}
