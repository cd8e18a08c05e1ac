// What the command lines of `sim`, `bugs`, `modelcheck`, `crash` and `linearizability:bench` share: strict options, whole
// numbers, seeds, and one clear line for anything else.
import { parseArgs, type ParseArgsConfig } from 'node:util'
import { MAX_SEED } from '../../../../dist/testing/base/prng.js'

type Options = NonNullable<ParseArgsConfig['options']>
type Values<O extends Options> = ReturnType<
  typeof parseArgs<{ options: O; strict: true; allowPositionals: false }>
>['values']

/** A command line that can't be understood: exit code 2. */
export class UsageError extends Error {
  override readonly name = 'UsageError'
}

/** @throws UsageError for an option that is unknown, or has no value where it needs one */
export function parseOptions<const O extends Options>(argv: readonly string[], options: O): Values<O> {
  try {
    return parseArgs({ args: [...argv], options, strict: true, allowPositionals: false }).values
  } catch (error) {
    throw new UsageError((error as Error).message)
  }
}

/** @throws UsageError that names the option and its value */
export function parseCount(name: string, text: string, { least = 1, most }: { least?: number; most: number }): number {
  const count = Number(text)
  if (/^\d+$/.test(text) && count >= least && count <= most) return count
  throw new UsageError(`${name} is '${text}': use a whole number from ${least} to ${most}`)
}

/** @throws UsageError that names the value */
export function parseSeed(text: string, name = '--seed'): bigint {
  if (/^\d{1,20}$/.test(text) && BigInt(text) <= MAX_SEED) return BigInt(text)
  throw new UsageError(`${name} is '${text}': use a whole number from 0 to ${MAX_SEED}`)
}
