// The command line of `helios-raft try`.
import { parseArgs } from 'node:util'
import { optionsOf } from '../flags.js'

export const HELP: string = `Usage: helios-raft try [--ids a,b,c] PROGRAM [ARGUMENT...]

Runs three copies of a program that calls openCluster, as one cluster on this machine: with loopback addresses, whatever members the
program has, and with directories that are removed at the end. INSTANCE is each copy's id, and PORT a free port.

  --ids a,b,c   the ids of the copies, one for each: those in the members of the program

While it runs, type
  kill b        SIGKILL, as if its machine had lost power
  stop b        SIGTERM, as a supervisor does
  start b       starts it again, with the data that it had
  quit          ends all copies, as Ctrl+C does`

export interface TryArguments {
  readonly ids: readonly string[]
  readonly program: string
  /** Arguments to pass to the program. */
  readonly rest: readonly string[]
}

const DEFAULT_IDS = 'a,b,c'
const MAX_COPIES = 9
const ID = /^[A-Za-z0-9._-]{1,64}$/

export function argumentsOf(
  given: readonly string[],
): TryArguments | { readonly help: true } | { readonly problem: string } {
  const [command, ...others] = given
  if (command === undefined || command === '--help' || command === '-h' || command === 'help') return { help: true }
  if (command !== 'try') return { problem: `helios-raft has no command '${command}'` }
  // Not strict, because the flags after the program are its own.
  const { tokens } = parseArgs({ args: others, options: optionsOf(['ids', 'help']), strict: false, tokens: true })
  const programAt = tokens.find(({ kind }) => kind === 'positional')?.index ?? others.length
  let ids = DEFAULT_IDS
  for (const token of tokens) {
    if (token.kind !== 'option' || token.index > programAt) continue
    if (token.name === 'help') return { help: true }
    if (token.name !== 'ids') return { problem: `helios-raft try has no option '${token.rawName}'` }
    ids = token.value ?? ''
  }
  const [program, ...rest] = others.slice(programAt)
  if (program === undefined) return { problem: 'helios-raft try needs a program, such as app.mjs' }
  const list = ids.split(',')
  const isRight = list.every((id) => ID.test(id)) && new Set(list).size === list.length && list.length <= MAX_COPIES
  if (!isRight) return { problem: `--ids is '${ids}': give 1 to ${MAX_COPIES} different ids, such as a,b,c` }
  return { ids: list, program, rest }
}
