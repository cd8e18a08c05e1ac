// Finds the command of `helios-raft` among its arguments, so that flags may come before it. No I/O.
import { isCommand } from './run-command.js'

/** A flag whose value is the next argument. The exceptions are the boolean flags of all commands. */
const TAKES_VALUE =
  /^--(?!(allow-http|allow-stale|compact|exact|force|help|insecure|json|learner|new-keys|values|version|yes)$)[^=]+$/

/** Moves the command to the front. A flag's value may be a command's name too, as in `--id vote` or `--out certs`. */
export function commandFirst(args: readonly string[]): readonly string[] {
  const firstOperand = args.findIndex((word, at) => !word.startsWith('-') && !TAKES_VALUE.test(args[at - 1] ?? ''))
  // After an unknown flag, the command looks like a value. Run it anyway, so that the error names the flag.
  const lastName = args.slice(0, firstOperand + 1).findLastIndex(isName)
  const at = lastName < 0 ? firstOperand : lastName
  const command = args[at]
  return command === undefined ? args : [command, ...args.toSpliced(at, 1)]
}

function isName(word: string): boolean {
  return isCommand(word) || word === 'try' || word === 'vote'
}
