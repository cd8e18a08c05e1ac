// Command-line helpers for the benchmarks: flag parsing, numeric range checks and exit codes.
import { mkdirSync, mkdtempSync, rmdirSync } from 'node:fs'
import { join } from 'node:path'
import { type ParseArgsConfig, parseArgs } from 'node:util'
import { errorText } from './error-text.js'

/** Thrown for an invalid command line. The program exits with code 2. */
export class UsageError extends Error {}

/** A program's help text. */
export interface Help {
  readonly usage: string
  /** The command that prints the usage. */
  readonly command: string
}

export interface Program extends Help {
  /** Runs the program and resolves with the exit code. */
  readonly run: (args: readonly string[]) => Promise<number>
  /**
   * Whether the process received a termination signal. Failures caused by the signal are not printed.
   * @defaultValue never
   */
  readonly isInterrupted?: () => boolean
}

/** Prints a progress line to stderr, so that stdout contains only the result. */
export const progress = (line: string): void => console.error(line)

/**
 * Runs a program, or prints its usage on `--help`. Resolves with the exit code: 2 for a UsageError, 1 for any other
 * failure. A usage error is printed without the usage text, which would push it off the screen.
 */
export async function runProgram(
  args: readonly string[],
  { usage, command, run, isInterrupted = () => false }: Program,
): Promise<number> {
  if (args.includes('--help')) {
    console.log(usage)
    return 0
  }
  try {
    return await run(args)
  } catch (error) {
    const isUsage = error instanceof UsageError
    if (!isInterrupted()) console.error(isUsage ? `${error.message}\nall options: ${command}` : error)
    return isUsage ? 2 : 1
  }
}

/** Wraps Node's `parseArgs`. @throws UsageError naming the argument */
export function parseFlags<T extends ParseArgsConfig>(config: T): ReturnType<typeof parseArgs<T>> {
  try {
    return parseArgs(config)
  } catch (error) {
    throw new UsageError(errorText(error))
  }
}

/** Creates the directory if it is missing. @throws UsageError naming the flag if the directory is not writable */
export function checkDirectory(path: string): void {
  try {
    mkdirSync(path, { recursive: true })
    rmdirSync(mkdtempSync(join(path, 'writable-')))
  } catch (error) {
    throw new UsageError(`--directory is '${path}': ${errorText(error)}`)
  }
}

export interface Range {
  readonly least: number
  readonly most: number
  readonly isWhole: boolean
}

/** @throws UsageError naming the flag, the value and the range */
export function parseNumberFlag(flag: string, text: string, { least, most, isWhole }: Range): number {
  const value = Number(text)
  const isIn = text.trim() !== '' && value >= least && value <= most
  if (isIn && (!isWhole || Number.isInteger(value))) return value
  const kind = isWhole ? 'a whole number' : 'a number'
  throw new UsageError(`--${flag} is '${text}': it must be ${kind} from ${least} to ${most}`)
}
