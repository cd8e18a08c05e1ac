// The inside of a `SeedThread`: takes orders one by one, and answers each with its result.
import { parentPort } from 'node:worker_threads'
import { runSeedGuarded } from './guarded-run.js'
import type { SeedOrder } from './seed-thread.js'

// A run makes thousands of errors as outcomes of calls, and nobody reads their stacks: a failing seed is run again.
Error.stackTraceLimit = 0

parentPort?.on('message', (order: SeedOrder) => {
  void runSeedGuarded(order.seed, order).then((result) => parentPort?.postMessage(result))
})
