// Key positions of commands: the key specs that COMMAND reports, and extraction of the keys from a full command.
import type { Arguments } from './arguments.js'
import { argument, CommandError } from './arguments.js'
import { keyUsesOf } from './command-metadata.js'
import type { CommandSpec } from './command-spec.js'

type KeyedCommand = Pick<CommandSpec, 'name' | 'arity' | 'flags' | 'keys'>

export interface KeySpec {
  readonly note: string | null
  readonly flags: readonly string[]
  /** Position of the first key, or of the argument that gives the key count. */
  readonly begin: number
  /**
   * Offset from `begin` to the last key, or -1 for the last argument. Null if an argument gives the key count and the
   * keys follow it.
   */
  readonly last: number | null
  readonly step: number
}

export function keySpecsOf({ name, flags, keys: [first, last, step] }: KeyedCommand): readonly KeySpec[] {
  const isCounted = flags.includes('movablekeys')
  if (first === 0 && !isCounted) return []
  const uses = keyUsesOf(name, flags)
  return uses.map((use, i) => {
    if (isCounted) return { ...use, begin: 2, last: null, step: 1 }
    // Each usage entry applies to one key.
    if (uses.length > 1) return { ...use, begin: first + i, last: 0, step: 1 }
    return { ...use, begin: first, last: last < 0 ? last : last - first, step }
  })
}

/**
 * Extracts the keys of a full command, with their usage flags. Throws CommandError.
 * @param spec - the command's spec, or undefined for an unknown command
 */
export function keysOf(
  args: Arguments,
  spec: KeyedCommand | undefined,
): readonly { readonly key: Buffer; readonly flags: readonly string[] }[] {
  if (spec === undefined) throw new CommandError('ERR Invalid command specified')
  const specs = keySpecsOf(spec)
  if (specs.length === 0) throw new CommandError('ERR The command has no key arguments')
  const { arity } = spec
  if (arity > 0 ? args.length !== arity : args.length < -arity) {
    throw new CommandError('ERR Invalid number of arguments specified for command')
  }
  return specs.flatMap(({ flags, begin, last, step }) => {
    const count = last === null ? Number(argument(args, begin).toString('latin1')) : 0
    const from = last === null ? begin + 1 : begin
    const to = last === null ? begin + count : last < 0 ? args.length - 1 : begin + last
    if (!Number.isInteger(to) || to >= args.length) return []
    return args.slice(from, to + 1).flatMap((key, i) => (i % step === 0 ? [{ key, flags }] : []))
  })
}
