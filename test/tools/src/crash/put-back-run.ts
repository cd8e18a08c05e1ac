// Puts disks of three real nodes back in time (H131). The rounds are a program next to the upgrade test, whose cluster
// they share.
import { spawn } from 'node:child_process'
import { createInterface } from 'node:readline'
import { json } from 'node:stream/consumers'
import { fileURLToPath } from 'node:url'

interface PutBackOptions {
  readonly store: string
  readonly rounds: number
  readonly seed: bigint
  /** An existing directory, in which the run makes its own. */
  readonly directory: string
  readonly onProgress: (line: string) => void
}

interface PutBackTotals {
  readonly putBacks: number
  /** Put-backs after which all three nodes caught up. */
  readonly repaired: number
  readonly acknowledged: number
  readonly lost: number
  /** Writes that were counted twice, or got a result that was not their own. */
  readonly invented: number
  /** The run ended early, as when a node didn't come back. `onProgress` was told why. */
  readonly hasFailed: boolean
}

const PROGRAM = fileURLToPath(new URL('../../../integration/upgrade/put-backs-main.mjs', import.meta.url))

/** Ends at the first round after which the cluster doesn't fully recover. */
export async function runPutBacks(options: PutBackOptions): Promise<PutBackTotals> {
  const { store, rounds, seed, directory, onProgress } = options
  const args = [PROGRAM, store, String(rounds), String(seed), directory]
  // It ends when its standard input does, so it never outlives this process.
  const program = spawn(process.execPath, args, { stdio: 'pipe' })
  createInterface({ input: program.stderr }).on('line', onProgress)
  return (await json(program.stdout)) as PutBackTotals
}
