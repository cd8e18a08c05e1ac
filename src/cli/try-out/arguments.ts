// The command line of `helios-raft try`.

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
  let ids = DEFAULT_IDS
  while (others[0]?.startsWith('-') === true) {
    const [option = ''] = others.splice(0, 1)
    if (option === '--help' || option === '-h') return { help: true }
    const [name, value = others.shift()] = option.split('=', 2)
    if (name !== '--ids') return { problem: `helios-raft try has no option '${name}'` }
    ids = value ?? ''
  }
  const [program, ...rest] = others
  if (program === undefined) return { problem: 'helios-raft try needs a program, such as app.mjs' }
  const list = ids.split(',')
  const isRight = list.every((id) => ID.test(id)) && new Set(list).size === list.length && list.length <= MAX_COPIES
  if (!isRight) return { problem: `--ids is '${ids}': give 1 to ${MAX_COPIES} different ids, such as a,b,c` }
  return { ids: list, program, rest }
}
