// Calls the optional methods of a state machine, whose author may have used their names for something else.
import { RaftError } from '../../base/errors.js'
import type { StateMachine } from '../../interfaces/state-machine.js'

type Hooks = Pick<StateMachine<unknown, unknown>, 'beforePropose' | 'addsData'>

/** The advice for a field that has a reserved name. */
export function reservedAdvice(field: string): string {
  return `The name \`${field}\` is reserved: if your field means something else, rename it, as docs/how-to/implement-a-state-machine.md#reserved-names describes`
}

/**
 * Returns what `beforePropose` makes of a command. Its type is checked here and not at startup, so that a node that
 * never proposes still runs if its state machine uses the name for something else.
 * @param name - what an error calls the state machine
 * @throws RaftError RAFT_INVALID_OPTION if it is no function, or what it throws
 */
export function callBeforePropose(
  machine: Hooks,
  command: unknown,
  context: { readonly version: number },
  name: string = 'the state machine',
): unknown {
  if (machine.beforePropose === undefined) return command
  if (typeof machine.beforePropose === 'function') return machine.beforePropose(command, context)
  const text = `the \`beforePropose\` of ${name} is not a function`
  throw new RaftError('RAFT_INVALID_OPTION', `${text}. ${reservedAdvice('beforePropose')}`)
}

/** Whether a command may make the state larger. An `addsData` that is no function is ignored. */
export function callAddsData(machine: Hooks | undefined, command: unknown): boolean {
  return typeof machine?.addsData !== 'function' || machine.addsData(command) !== false
}

/** Warns if `addsData` is ignored. @param name - what the warning calls the state machine */
export function checkAddsData(
  { addsData }: { readonly addsData?: unknown },
  name: string,
  warn: (message: string) => void,
): void {
  if (addsData === undefined || typeof addsData === 'function') return
  warn(`The \`addsData\` of ${name} is ignored, because it is not a function. ${reservedAdvice('addsData')}`)
}
