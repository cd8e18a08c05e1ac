// Collects the machine information included in every result: hardware, background load and baseline latencies. These
// explain why ratios between systems vary from one kind of machine to another.
import { type Conditions, idleConditions } from '../report/conditions.js'
import { measureBaselines } from './baselines.js'
import type { Progress } from './rounds.js'

const BASELINE_SECONDS = 0.3
/** The command size used by most benchmarks. */
const SIZE_BYTES = 256

/**
 * Waits up to `idleSeconds` for the machine to be idle, then measures the baselines. `directory` is on the disk under
 * test.
 */
export async function machineConditions(
  { directory, idleSeconds }: { readonly directory: string; readonly idleSeconds: number },
  progress: Progress,
): Promise<Conditions> {
  const conditions = await idleConditions(idleSeconds, progress)
  const anchors = await measureBaselines({ directory, sizeBytes: SIZE_BYTES, seconds: BASELINE_SECONDS })
  const { durableWrite, roundTrip, systemCall } = anchors
  const bareUs = { durableWrite: durableWrite.p50Us, roundTrip: roundTrip.p50Us, systemCall: systemCall.p50Us }
  return { ...conditions, bareUs }
}
