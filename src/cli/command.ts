// What the operator commands have in common: their interface, their exit codes and how they parse arguments. No I/O.
import { parseArgs } from 'node:util'
import { textOf } from '../base/errors.js'
import { type FlagName, type FlagOptions, optionsOf } from './flags.js'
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

export interface Arguments<Flag extends FlagName, Operand extends string> {
  readonly flags: Readonly<ReturnType<typeof parseArgs<{ options: FlagOptions<Flag> }>>['values']>
  readonly operands: Readonly<Record<Operand, string>>
}

/**
 * Parses a command's arguments.
 * @param flags - the names of the flags that the command accepts
 * @param names - the names of the operands, in order, as in the help text. One in brackets is optional, and empty if absent
 * @throws UsageError
 */
export function parseArguments<const Flag extends FlagName, const Operand extends string>(
  args: readonly string[],
  flags: readonly Flag[],
  names: readonly Operand[],
): Arguments<Flag, Operand> {
  try {
    const { values, positionals } = parseArgs({ args: [...args], options: optionsOf(flags), allowPositionals: true })
    const missing = names.find((name, at) => !positionals[at] && !name.startsWith('['))
    if (missing !== undefined) throw new Error(`${missing} is missing`)
    if (positionals.length > names.length) throw new Error(`unexpected argument '${positionals[names.length]}'`)
    const operands = Object.fromEntries(names.map((name, at) => [name, positionals[at] ?? '']))
    return { flags: values, operands: operands as Record<Operand, string> }
  } catch (error) {
    // Node's further sentences explain operands that begin with a dash, which is rarely the mistake.
    throw new UsageError(`${textOf(error).split(/\.\s/)[0]} (see --help)`)
  }
}
