// Commands that are made of subcommands, as Redis has them: who may call which, and HELP.
import type { Right } from '../access/rights.js'
import type { Arguments } from './arguments.js'
import { unknownSubcommand, wordAt } from './arguments.js'
import type { CommandSpec } from './command-spec.js'
import type { ReplyWriter } from './reply-writer.js'
import type { Session } from './session.js'
import type { Step } from './step.js'

export interface Subcommand {
  /** Lower case. */
  readonly name: string
  /** As in the command table, both words counted. */
  readonly arity: number
  /** @defaultValue read */
  readonly needs?: Right
  /** Lines of HELP: its arguments, then what it does. */
  readonly help: readonly [usage: string, ...text: string[]]
  /** Throws CommandError. */
  step(args: Arguments, session: Session): Step
}

/** A subcommand that answers at once. */
export function answering(
  facts: Omit<Subcommand, 'step'>,
  reply: (args: Arguments, session: Session) => (writer: ReplyWriter) => void,
): Subcommand {
  return { ...facts, step: (args, session) => ({ kind: 'answer', reply: reply(args, session) }) }
}

/** The command with that name. HELP is added automatically. @param flags - of each subcommand */
export function commandOf(name: string, given: readonly Subcommand[], flags: readonly string[]): CommandSpec {
  const help = answering({ name: 'help', arity: 2, help: ['', 'Prints this help.'] }, () => (writer) => {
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
