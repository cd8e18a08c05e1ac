// Rolls back the disks of three real nodes (H131). The rounds are implemented by a program next to the upgrade test,
// whose cluster setup it shares.
import { spawn } from 'node:child_process'
import { createInterface } from 'node:readline'
import { json } from 'node:stream/consumers'
import { fileURLToPath } from 'node:url'

interface RollbackOptions {
  readonly store: string
  readonly rounds: number
  readonly seed: bigint
  /** An existing directory, in which the run creates a temporary one. */
  readonly directory: string
  readonly onProgress: (line: string) => void
}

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

const PROGRAM = fileURLToPath(new URL('../../../integration/upgrade/put-backs-main.mjs', import.meta.url))

/** Runs the rounds, and stops at the first after which the cluster doesn't fully recover. */
export async function runRollbacks(options: RollbackOptions): Promise<RollbackTotals> {
  const { store, rounds, seed, directory, onProgress } = options
  const args = [PROGRAM, store, String(rounds), String(seed), directory]
  // The program exits when its standard input closes, so it never outlives this process.
  const program = spawn(process.execPath, args, { stdio: 'pipe' })
  createInterface({ input: program.stderr }).on('line', onProgress)
  return (await json(program.stdout)) as RollbackTotals
}
