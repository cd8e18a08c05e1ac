// Finds the command of `helios-raft` among its arguments, so that flags may come before it. No I/O.
import { parseArgs } from 'node:util'
import { ALL_FLAGS } from './flags.js'
import { isCommand } from './run-command.js'

/** Moves the command to the front. A flag's value may be a command's name too, as in `--id vote` or `--out certs`. */
export function commandFirst(args: readonly string[]): readonly string[] {
  const { tokens } = parseArgs({ args: [...args], options: ALL_FLAGS, strict: false, tokens: true })
  const operands = tokens.filter((token) => token.kind === 'positional')
  const [first] = operands
  if (first === undefined) return args
  // After a wrong flag, the first operand may be a value. Run the command anyway, so that the error names the flag.
  const hasWrongFlag = tokens.some((token) => token.kind === 'option' && token.index < first.index && isWrong(token))
  const command = hasWrongFlag ? (operands.find(({ value }) => isName(value)) ?? first) : first
  return [command.value, ...args.toSpliced(command.index, 1)]
}

/** Whether a flag is unknown, or lacks its value and took the next flag for it. */
function isWrong(flag: { name: string; value: string | undefined; inlineValue: boolean | undefined }): boolean {
  return !Object.hasOwn(ALL_FLAGS, flag.name) || (flag.inlineValue === false && flag.value?.startsWith('-') === true)
}

function isName(word: string): boolean {
  return isCommand(word) || word === 'try' || word === 'vote'
}
