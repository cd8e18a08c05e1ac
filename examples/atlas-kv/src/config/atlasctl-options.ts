// Parses and validates the atlasctl command line: a command, a file and flags. Does no I/O.
import { nearest } from '../log/nearest.js'
import {
  BACKUP_COMMANDS,
  type BackupCommand,
  type DrillCommand,
  resolveBackupCommand,
  type RestoreCommand,
  type VerifyBackupCommand,
} from './backup-options.js'
import { type BenchCommand, DATA_COMMANDS, type DataCommand, resolveDataCommand } from './data-options.js'
import type { CommandUsage, Flags, FlagSpec } from './flags.js'
import { HELP_FLAG, mayBeSecret, parseFlags, quote, VERSION_FLAG } from './flags.js'
import { loginOf } from './login-options.js'
import { type DumpCommand, LOG_COMMAND, resolveLogCommand, type VerifyCommand } from './log-options.js'
import { OPERATOR_COMMANDS, type OperatorCommand, resolveOperatorCommand } from './operator-options.js'
import { longName } from './output-format.js'
import { RECOVER_COMMAND, type RecoverCommand, resolveRecoverCommand } from './recover-options.js'
import { unexpandedWarnings } from './unfilled-settings.js'
import { UsageError } from './usage-error.js'

/** A parsed atlasctl command. */
export type AtlasctlCommand =
  | BackupCommand
  | VerifyBackupCommand
  | RestoreCommand
  | DrillCommand
  | RecoverCommand
  | VerifyCommand
  | DumpCommand
  | DataCommand
  | BenchCommand
  | OperatorCommand

type Command =
  | keyof typeof BACKUP_COMMANDS
  | RecoverCommand['command']
  | 'log'
  | keyof typeof OPERATOR_COMMANDS
  | keyof typeof DATA_COMMANDS

const COMMANDS: Readonly<Record<Command, CommandUsage>> = {
  ...BACKUP_COMMANDS,
  recover: RECOVER_COMMAND,
  log: LOG_COMMAND,
  ...OPERATOR_COMMANDS,
  ...DATA_COMMANDS,
}

const ALL_FLAGS: readonly FlagSpec[] = Object.values(COMMANDS).flatMap(({ flags }) => flags)

const WORD_NOT_SHOWN = '(not shown, in case it is part of a credential)'

/** Returns the --help text. */
export function atlasctlHelp(): string {
  const blocks = Object.values(COMMANDS).map(({ usage, flags }) => `  ${usage}\n${flags.map(line).join('')}`)
  return `usage: atlasctl COMMAND [flags]\n\n${blocks.join('\n')}\n${[VERSION_FLAG, HELP_FLAG].map(line).join('')}`
}

function line({ name, placeholder, help }: FlagSpec): string {
  return `    ${`--${name}${placeholder ? ` ${placeholder}` : ''}`.padEnd(26)} ${help}\n`
}

/** Returns the parsed command, or 'help' or 'version' if that flag was given. Throws UsageError. */
export function resolveAtlasctlOptions(
  argv: readonly string[],
  environment: Readonly<Record<string, string | undefined>> = {},
): AtlasctlCommand | 'help' | 'version' {
  try {
    return commandOf(argv, environment)
  } catch (error) {
    if (!(error instanceof UsageError)) throw error
    let { message } = error
    for (const word of splitArguments(argv).secretWords) message = message.replaceAll(quote(word), WORD_NOT_SHOWN)
    throw message === error.message ? error : new UsageError(message)
  }
}

function commandOf(
  argv: readonly string[],
  environment: Readonly<Record<string, string | undefined>>,
): AtlasctlCommand | 'help' | 'version' {
  const { words, flags } = parseArguments(argv)
  const [name] = words
  if (flags.get('help') === 'true') return 'help'
  if (flags.get('version') === 'true') return 'version'
  if (name === undefined) throw new UsageError('a command is needed, such as atlasctl status (see --help)')
  if (!isCommand(name)) throw unknownCommand(name)
  if (name === 'log') return resolveLogCommand(words, flags)
  if (name === 'recover') return resolveRecoverCommand(words, flags)
  const command = Object.hasOwn(BACKUP_COMMANDS, name)
    ? resolveBackupCommand(name as keyof typeof BACKUP_COMMANDS, words, flags, environment)
    : Object.hasOwn(DATA_COMMANDS, name)
      ? resolveDataCommand(name as keyof typeof DATA_COMMANDS, words, flags)
      : resolveOperatorCommand(name as keyof typeof OPERATOR_COMMANDS, words, flags)
  if (!('node' in command)) return command
  const login = loginOf(flags, environment)
  return login === undefined ? command : { ...command, login }
}

/** Returns a warning for each flag whose value the shell didn't expand. Throws UsageError. */
export function atlasctlWarnings(argv: readonly string[]): readonly string[] {
  const { flags } = parseArguments(argv)
  return unexpandedWarnings([...flags].map(([name, text]) => ({ text, where: `--${name}` })))
}

function parseArguments(argv: readonly string[]): { readonly words: readonly string[]; readonly flags: Flags } {
  const { words, rest } = splitArguments(argv)
  const [name] = words
  // A misspelled command must not make a valid flag look unknown.
  const own = isCommand(name) ? COMMANDS[name].flags : ALL_FLAGS
  return { words, flags: parseFlags(rest, [...own, VERSION_FLAG, HELP_FLAG]) }
}

/** Splits the command and its arguments from the flags and their values. Nothing after `--` is a flag. */
function splitArguments(argv: readonly string[]): {
  readonly words: readonly string[]
  readonly rest: readonly string[]
  /** The words that may be the rest of an unquoted secret, because they follow its flag's value. */
  readonly secretWords: readonly string[]
} {
  const words: string[] = []
  const rest: string[] = []
  const secretWords: string[] = []
  let takesValue = false
  let followsSecret = false
  for (const [at, word] of argv.entries()) {
    if (word === '--') return { words: [...words, ...argv.slice(at + 1)], rest, secretWords }
    const isFlag = word.startsWith('-') && word !== '-'
    const flag = isFlag ? longName(word) : word
    if (isFlag || takesValue) rest.push(flag)
    else words.push(word)
    if (isFlag) followsSecret = isSecretFlag(flag)
    else if (followsSecret && !takesValue) secretWords.push(word)
    const spec = isFlag ? ALL_FLAGS.find(({ name }) => flag.replace(/^--?/, '') === name) : undefined
    takesValue = spec?.kind === 'value'
  }
  return { words, rest, secretWords }
}

function isSecretFlag(flag: string): boolean {
  const [given] = flag.replace(/^--?/, '').split('=')
  return ALL_FLAGS.some((spec) => spec.name === given && mayBeSecret(spec))
}

function isCommand(name: string | undefined): name is Command {
  return name !== undefined && Object.hasOwn(COMMANDS, name)
}

function unknownCommand(name: string): UsageError {
  const meant = nearest(name, Object.keys(COMMANDS))
  const hint = meant === null ? `use ${Object.keys(COMMANDS).join(', ')}` : `did you mean ${meant}?`
  return new UsageError(`unknown command ${quote(name)}: ${hint}`)
}
