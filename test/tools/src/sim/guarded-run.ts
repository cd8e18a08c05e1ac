// Runs one seed and reports a library exception or an unhandled rejection as an ordinary violation (H101). Use it only
// in `npm run sim` processes, which run one seed at a time.
import { runSeed, type SeedOptions, type SeedResult } from './run-seed.js'
import { isError } from '../../../../dist/base/values.js'

/** Runs the seed and returns its result. Never rejects. */
export async function runSeedGuarded(seed: bigint, options: SeedOptions = {}): Promise<SeedResult> {
  let unhandled: string | null = null
  const onUnhandled = (error: unknown): void => {
    unhandled ??= `a rejection was not handled: ${describe(error)}`
  }
  process.on('unhandledRejection', onUnhandled)
  try {
    const result = await runSeed(seed, options)
    return result.violation === null && unhandled !== null
      ? { ...result, violation: unhandled, check: 'unhandled-rejection' }
      : result
  } catch (error) {
    return brokenRun(seed, `an exception reached the simulator: ${describe(error)}`)
  } finally {
    process.off('unhandledRejection', onUnhandled)
  }
}

/** Returns the result for a run that did not complete. */
export function brokenRun(seed: bigint, violation: string): SeedResult {
  const measures = { events: 0, simulatedMs: 0, faults: 0, calls: 0, traceHash: '', coverage: {} }
  return { seed, ...measures, check: 'exception', violation }
}

function describe(error: unknown): string {
  return isError(error) ? (error.stack ?? error.message) : String(error)
}
