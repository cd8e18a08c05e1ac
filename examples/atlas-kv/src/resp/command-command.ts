// COMMAND, which lets clients introspect the other commands. Replies use the Redis 7 format: ten fields per command.
import { globPattern } from '../state-machine/glob.js'
import type { Arguments } from './arguments.js'
import { argument, CommandError, SYNTAX_ERROR, wordAt } from './arguments.js'
import { type Described, subcommandOf, writeSpecs, writeWords } from './command-description.js'
import { categoriesOf } from './command-metadata.js'
import { keysOf } from './command-keys.js'
import type { CommandSpec } from './command-spec.js'
import type { ReplyWriter } from './reply-writer.js'
import { immediateSubcommand, commandOf, type Subcommand } from './subcommands.js'

/**
 * Creates the spec of COMMAND.
 * @param specs - returns all commands, including this one
 */
export function commandCommand(specs: () => readonly CommandSpec[]): CommandSpec {
  const find = (name: string): Described | undefined =>
    withSubcommands(specs()).find((spec) => spec.name === name.toLowerCase())
  const all = (writer: ReplyWriter): void => writeSpecs(writer, specs())
  const names = (args: Arguments): string[] => args.slice(2).map((arg) => arg.toString('latin1'))
  const command = commandOf(
    'command',
    [
      immediateSubcommand(
        { name: 'count', arity: 2, help: ['', 'Return the total number of commands in this server.'] },
        () => (writer) => writer.integer(specs().length),
      ),
      immediateSubcommand(
        { name: 'list', arity: -2, help: ['[FILTERBY (ACLCAT <category>|PATTERN <pattern>)]', 'Return their names.'] },
        (args) => {
          const listed = listedNames(args, specs())
          return (writer) => {
            writer.array(listed.length)
            for (const name of listed) writer.string(name)
          }
        },
      ),
      immediateSubcommand(
        { name: 'info', arity: -2, help: ['[<command-name> ...]', 'Return details about commands, or about all.'] },
        (args) => (args.length === 2 ? all : (writer) => writeSpecs(writer, names(args).map(find))),
      ),
      // Interactive clients use the docs for completion, but work without them.
      immediateSubcommand(
        { name: 'docs', arity: -2, help: ['[<command-name> ...]', 'Return nothing: see the Redis documentation.'] },
        () => (writer) => writer.map(0),
      ),
      ...keySubcommands(find),
    ],
    ['loading', 'stale'],
  )
  return {
    ...command,
    arity: -1,
    flags: ['loading', 'stale'],
    step: (args, session) => (args.length === 1 ? { kind: 'answer', reply: all } : command.step(args, session)),
  }
}

/** Returns the GETKEYS and GETKEYSANDFLAGS subcommands. */
function keySubcommands(find: (name: string) => Described | undefined): readonly Subcommand[] {
  const keysIn = (args: Arguments): ReturnType<typeof keysOf> =>
    keysOf(args.slice(2), find(argument(args, 2).toString('latin1')))
  return [
    immediateSubcommand(
      { name: 'getkeys', arity: -4, help: ['<full-command>', 'Return the keys of a full command.'] },
      (args) => {
        const keys = keysIn(args)
        return (writer) => {
          writer.array(keys.length)
          for (const { key } of keys) writer.bulk(key)
        }
      },
    ),
    immediateSubcommand(
      { name: 'getkeysandflags', arity: -4, help: ['<full-command>', 'Return the keys, and how each is used.'] },
      (args) => {
        const keys = keysIn(args)
        return (writer) => {
          writer.array(keys.length)
          for (const { key, flags } of keys) {
            writer.array(2)
            writer.bulk(key)
            writeWords(writer, flags)
          }
        }
      },
    ),
  ]
}

function listedNames(args: Arguments, specs: readonly CommandSpec[]): readonly string[] {
  const all = withSubcommands(specs)
  if (args.length === 2) return all.map(({ name }) => name)
  if (args.length !== 5 || wordAt(args, 2) !== 'FILTERBY') throw new CommandError(SYNTAX_ERROR)
  const text = argument(args, 4).toString('latin1').toLowerCase()
  const matches = filterOf(wordAt(args, 3), text)
  return all.filter(matches).map(({ name }) => name)
}

function withSubcommands(specs: readonly CommandSpec[]): readonly Described[] {
  return specs.flatMap((spec) => [spec, ...(spec.subcommands ?? []).map((one) => subcommandOf(spec.name, one))])
}

function filterOf(kind: string, text: string): (command: Pick<Described, 'name' | 'flags'>) => boolean {
  // There are no modules.
  if (kind === 'MODULE') return () => false
  if (kind === 'ACLCAT') return ({ name, flags }) => categoriesOf(name, flags).includes(`@${text}`)
  if (kind !== 'PATTERN') throw new CommandError(SYNTAX_ERROR)
  const pattern = globPattern(text)
  return ({ name }) => pattern.matches(name)
}
