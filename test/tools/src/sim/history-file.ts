// The files that `--histories` of `npm run sim` and `npm run chaos` writes, and that `npm run judges` reads: a line of JSON for each
// operation. The format is in docs/internals/second-judge.md.
import { accessSync, constants, mkdirSync, writeFileSync } from 'node:fs'
import { textOf } from '../../../../dist/errors.js'
import { UsageError } from '../base/command-line.js'
import type { Operation } from '../../../../dist/testing/linearizability/operation.js'

/** Creates the directory before a run, which may take hours. @throws UsageError if nothing can be written there */
export function prepareHistories(directory: string): void {
  try {
    mkdirSync(directory, { recursive: true })
    accessSync(directory, constants.W_OK)
  } catch (error) {
    throw new UsageError(`--histories ${directory}: ${textOf(error)}`)
  }
}

/** Infinity, the end of an operation of unknown outcome, becomes null. */
export function writeHistory(file: string, history: readonly Operation<unknown, unknown>[]): void {
  writeFileSync(file, history.map((operation) => `${JSON.stringify(operation)}\n`).join(''))
}
