// Writes the history files that `npm run sim` and `npm run chaos` produce with `--histories`, and that
// `npm run linearizability:compare` reads: one JSON line per operation. The format is in test/tools/porcupine.md.
import { accessSync, constants, mkdirSync, writeFileSync } from 'node:fs'
import { textOf } from '../../../../dist/base/errors.js'
import { UsageError } from '../base/command-line.js'
import type { Operation } from '../../../../dist/testing/linearizability/operation.js'

/** Creates the directory up front, since a run may take hours. @throws UsageError if the directory is not writable */
export function prepareHistories(directory: string): void {
  try {
    mkdirSync(directory, { recursive: true })
    accessSync(directory, constants.W_OK)
  } catch (error) {
    throw new UsageError(`--histories ${directory}: ${textOf(error)}`)
  }
}

/** Writes one history. Infinity, the return time of an operation with an unknown outcome, is written as null. */
export function writeHistory(file: string, history: readonly Operation<unknown, unknown>[]): void {
  writeFileSync(file, history.map((operation) => `${JSON.stringify(operation)}\n`).join(''))
}
