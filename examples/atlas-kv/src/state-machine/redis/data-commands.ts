// All data commands, keyed by name. Scripts in the log call them too, so adding a command or changing a reply or error
// text requires a new state machine version, and scripts at earlier versions must still see the old behaviour.
import { BASIC_COMMANDS } from './basic-commands.js'
import type { DataCommand } from './data-command.js'
import { KEY_COMMANDS } from './key-commands.js'
import { STRING_COMMANDS } from './string-commands.js'

export const DATA_COMMANDS: ReadonlyMap<string, DataCommand> = new Map(
  [...BASIC_COMMANDS, ...STRING_COMMANDS, ...KEY_COMMANDS].map((command) => [command.name, command]),
)
