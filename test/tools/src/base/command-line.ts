// Argument parsing shared by `sim`, `bugs`, `modelcheck`, `crash` and `linearizability:bench`: strict options, integers
// and seeds, with a one-line error for invalid input.
import { parseArgs, type ParseArgsConfig } from 'node:util'
import { MAX_SEED } from '../../../../dist/testing/base/prng.js'

type Options = NonNullable<ParseArgsConfig['options']>
type Values<O extends Options> = ReturnType<
  typeof parseArgs<{ options: O; strict: true; allowPositionals: false }>
>['values']

/** An invalid command line. The process exits with code 2. */
export class UsageError extends Error {
  override readonly name = 'UsageError'
}

/** @throws UsageError if an option is unknown or lacks a required value */
export function parseOptions<const O extends Options>(argv: readonly string[], options: O): Values<O> {
  try {
    return parseArgs({ args: [...argv], options, strict: true, allowPositionals: false }).values
  } catch (error) {
    throw new UsageError((error as Error).message)
  }
}

/** @throws UsageError naming the option and its invalid value */
export function parseCount(name: string, text: string, { least = 1, most }: { least?: number; most: number }): number {
  const count = Number(text)
  if (/^\d+$/.test(text) && count >= least && count <= most) return count
  throw new UsageError(`${name} is '${text}': use a whole number from ${least} to ${most}`)
}

/** @throws UsageError naming the invalid value */
export function parseSeed(text: string, name = '--seed'): bigint {
  if (/^\d{1,20}$/.test(text) && BigInt(text) <= MAX_SEED) return BigInt(text)
  throw new UsageError(`${name} is '${text}': use a whole number from 0 to ${MAX_SEED}`)
}
