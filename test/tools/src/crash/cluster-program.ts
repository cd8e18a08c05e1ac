// Runs fault rounds on three real nodes. The rounds are programs in test/integration, so that they can share that
// folder's handling of child processes.
import { spawn } from 'node:child_process'
import { createInterface } from 'node:readline'
import { json } from 'node:stream/consumers'
import { fileURLToPath } from 'node:url'

export interface RoundOptions {
  readonly store: string
  readonly rounds: number
  readonly seed: bigint
  /** An existing directory, in which the run creates its temporary directory. */
  readonly directory: string
  readonly onProgress: (line: string) => void
}

/** Resolves with the totals that the program prints. @param path - relative to test/integration */
export function runClusterProgram(path: string, options: RoundOptions): Promise<unknown> {
  const { store, rounds, seed, directory, onProgress } = options
  const file = fileURLToPath(new URL(`../../../integration/${path}`, import.meta.url))
  // The program exits when its standard input closes, so it never outlives this process.
  const program = spawn(process.execPath, [file, store, String(rounds), String(seed), directory], { stdio: 'pipe' })
  createInterface({ input: program.stderr }).on('line', onProgress)
  return json(program.stdout)
}
