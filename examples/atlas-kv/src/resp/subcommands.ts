// Builds Redis-style commands that consist of subcommands, with per-subcommand permissions and HELP.
import type { Right } from '../access/rights.js'
import type { Arguments } from './arguments.js'
import { unknownSubcommand, wordAt } from './arguments.js'
import type { CommandSpec } from './command-spec.js'
import type { ReplyWriter } from './reply-writer.js'
import type { Session } from './session.js'
import type { Step } from './step.js'

export interface Subcommand {
  /** Subcommand name, in lower case. */
  readonly name: string
  /** Arity as in the command table, counting both the command and the subcommand name. */
  readonly arity: number
  /** @defaultValue read */
  readonly needs?: Right
  /** Lines for HELP: the arguments, followed by a description. */
  readonly help: readonly [usage: string, ...text: string[]]
  /** Parses the arguments into a step. Throws CommandError. */
  step(args: Arguments, session: Session): Step
}

/** Creates a subcommand that replies immediately. */
export function immediateSubcommand(
  facts: Omit<Subcommand, 'step'>,
  reply: (args: Arguments, session: Session) => (writer: ReplyWriter) => void,
): Subcommand {
  return { ...facts, step: (args, session) => ({ kind: 'answer', reply: reply(args, session) }) }
}

/**
 * Creates a command from its subcommands. HELP is added automatically.
 * @param flags - the flags of each subcommand
 */
export function commandOf(name: string, given: readonly Subcommand[], flags: readonly string[]): CommandSpec {
  const help = immediateSubcommand({ name: 'help', arity: 2, help: ['', 'Prints this help.'] }, () => (writer) => {
    const title = `${name.toUpperCase()} <subcommand> [<arg> [value] [opt] ...]. Subcommands are:`
    const lines = [title, ...subcommands.flatMap(helpLines)]
    writer.array(lines.length)
    for (const line of lines) writer.simple(line)
  })
  const subcommands = [...given, help]
  const find = (word: string): Subcommand | undefined => subcommands.find((one) => one.name === word.toLowerCase())
  return {
    name,
    arity: -2,
    keys: [0, 0, 0],
    flags: [],
    needs: (word) => find(word)?.needs ?? 'read',
    subcommands: subcommands.map((one) => {
      if (one === help) return { name: one.name, arity: one.arity, flags: ['loading', 'stale'] }
      return { name: one.name, arity: one.arity, flags: one.needs === 'admin' ? ['admin', ...flags] : flags }
    }),
    step(args, session) {
      const subcommand = find(wordAt(args, 1))
      if (subcommand === undefined) throw unknownSubcommand(args, name.toUpperCase())
      return subcommand.step(args, session)
    },
  }
}

function helpLines({ name, help: [usage, ...text] }: Subcommand): readonly string[] {
  return [`${name.toUpperCase()} ${usage}`.trimEnd(), ...text.map((line) => `    ${line}`)]
}
