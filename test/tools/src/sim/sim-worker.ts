// The worker side of `SeedThread`: runs the requested seeds one at a time and posts each result.
import { parentPort } from 'node:worker_threads'
import { runSeedGuarded } from './guarded-run.js'
import type { SeedRequest } from './seed-thread.js'

// Skip stack traces: a run creates thousands of errors as call outcomes, and a failing seed is debugged by rerunning
// it.
Error.stackTraceLimit = 0

parentPort?.on('message', (order: SeedRequest) => {
  void runSeedGuarded(order.seed, order).then((result) => parentPort?.postMessage(result))
})
