// What the operator commands have in common: their interface, their exit codes and how they parse arguments. No I/O.
import { parseArgs } from 'node:util'
import { textOf } from '../base/errors.js'
import type { Terminal } from './terminal.js'

export const EXIT = { ok: 0, failed: 1, usage: 2, damaged: 3, inUse: 4, interrupted: 130 } as const

/** The exports of a command's module. */
export interface Command {
  readonly HELP: string
  /** Resolves with the exit code. */
  run(args: readonly string[], terminal: Terminal): Promise<number>
}

/** Ends a command with this message and exit code. */
export class CommandError extends Error {
  readonly exitCode: number

  constructor(message: string, exitCode: number = EXIT.failed) {
    super(message)
    this.exitCode = exitCode
  }
}

/** The request can't be carried out as given; the message says what to do instead. */
export class UsageError extends CommandError {
  constructor(message: string) {
    super(message, EXIT.usage)
  }
}

interface FlagValues {
  readonly string: string
  readonly boolean: boolean
  /** The values of a flag that may be repeated. */
  readonly list: readonly string[]
}

type FlagTypes = Readonly<Record<string, keyof FlagValues>>

const REPEATED = { type: 'string', multiple: true } as const

export interface Arguments<Flags extends FlagTypes, Operand extends string> {
  readonly flags: { readonly [Name in keyof Flags]?: FlagValues[Flags[Name]] }
  readonly operands: Readonly<Record<Operand, string>>
}

/**
 * Parses a command's arguments.
 * @param names - the names of the operands, in order, as in the help text. One in brackets is optional, and empty if absent
 * @throws UsageError
 */
export function parseArguments<const Flags extends FlagTypes, const Operand extends string>(
  args: readonly string[],
  types: Flags,
  names: readonly Operand[],
): Arguments<Flags, Operand> {
  try {
    const options = Object.fromEntries(
      Object.entries(types).map(([name, type]) => [name, type === 'list' ? REPEATED : { type }]),
    )
    const { values, positionals } = parseArgs({ args: [...args], options, allowPositionals: true })
    const missing = names.find((name, at) => !positionals[at] && !name.startsWith('['))
    if (missing !== undefined) throw new Error(`${missing} is missing`)
    if (positionals.length > names.length) throw new Error(`unexpected argument '${positionals[names.length]}'`)
    const operands = Object.fromEntries(names.map((name, at) => [name, positionals[at] ?? '']))
    return { flags: values, operands } as Arguments<Flags, Operand>
  } catch (error) {
    // Node's further sentences explain operands that begin with a dash, which is rarely the mistake.
    throw new UsageError(`${textOf(error).split(/\.\s/)[0]} (see --help)`)
  }
}
