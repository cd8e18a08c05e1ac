// Argument parsing for connection and server commands. Arguments of data commands are parsed in the state machine, so
// that scripts can use the same code.
import { argument, type Arguments, CommandError } from '../state-machine/redis/arguments.js'

export {
  argument,
  type Arguments,
  CommandError,
  databaseAt,
  integerAt,
  keysFrom,
  SYNTAX_ERROR,
  wordAt,
  wrongArity,
} from '../state-machine/redis/arguments.js'

/** Validates a client name by the rules of CLIENT SETNAME. Throws CommandError. */
export function checkedName(name: Buffer): string {
  const text = name.toString('latin1')
  if (!/^[!-~]{0,512}$/.test(text)) {
    throw new CommandError('ERR Client names cannot contain spaces, newlines or special characters.')
  }
  return text
}

/**
 * Creates Redis's error for an unknown subcommand.
 * @param name - the command name, in upper case
 */
export function unknownSubcommand(args: Arguments, name: string): CommandError {
  const asked = argument(args, 1).toString('latin1', 0, 128)
  return new CommandError(`ERR unknown subcommand '${asked}'. Try ${name} HELP.`)
}
