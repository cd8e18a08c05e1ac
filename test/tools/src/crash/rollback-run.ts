// Rolls back the disks of three real nodes (H131).
import { type RoundOptions, runClusterProgram } from './cluster-program.js'

interface RollbackTotals {
  readonly putBacks: number
  /** Rollbacks after which all three nodes caught up. */
  readonly repaired: number
  readonly acknowledged: number
  readonly lost: number
  /** Writes that were counted twice, or got another write's result. */
  readonly invented: number
  /**
   * Whether the run ended early, for example because a node didn't recover. The reason was reported to `onProgress`.
   */
  readonly hasFailed: boolean
}

/** Runs the rounds, and stops at the first after which the cluster doesn't fully recover. */
export async function runRollbacks(options: RoundOptions): Promise<RollbackTotals> {
  return (await runClusterProgram('upgrade/put-backs-main.mjs', options)) as RollbackTotals
}
