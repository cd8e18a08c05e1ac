// Calls the `beforePropose` of a state machine or of a part, and refuses a return value that can't be meant to replace
// the command in the log.
import { RaftError } from '../../base/errors.js'
import { isObject, isPromise } from '../../base/values.js'
import type { StateMachine } from '../../interfaces/state-machine.js'
import { memoized } from './hook-memo.js'
import { callBeforePropose } from './reserved-names.js'

type Machine = Pick<StateMachine<unknown, unknown>, 'beforePropose'>

/** A mistake in `beforePropose`, as opposed to its own refusal of a command. */
export class BeforeProposeMistake extends RaftError {
  constructor(name: string, problem: string) {
    super('RAFT_INVALID_OPTION', `the \`beforePropose\` of ${name} ${problem}`)
  }
}

/** Returns `prepareCommand` for one state machine, as a hook that `HookMemo` doesn't repeat. */
export function beforeProposeOf(machine: Machine, name: string): ReturnType<typeof memoized> {
  return memoized((command, context) =>
    machine.beforePropose === undefined ? command : prepareCommand(machine, command, context, name),
  )
}

/**
 * Returns the value to log for a command.
 * @param name - what an error calls the state machine
 * @throws BeforeProposeMistake, or the error with which the hook refuses the command
 */
export function prepareCommand(
  machine: Machine,
  command: unknown,
  context: { readonly version: number },
  name: string = 'the state machine',
): unknown {
  const prepared = callBeforePropose(machine, command, context, name)
  if (typeof prepared === 'boolean' && isObject(innerCommandOf(command))) {
    throw new BeforeProposeMistake(
      name,
      'turned an object into a boolean, which would replace the command: return the command, and throw to refuse it',
    )
  }
  // A custom codec may accept a promise. JSON would log it as `{}`.
  if (prepared !== command && isPromise(prepared)) {
    // The call fails below, so a rejection must not end the process as unhandled.
    prepared.catch(() => undefined)
    throw new BeforeProposeMistake(
      name,
      'returned a promise, which would replace the command: make it synchronous, and await other checks before you propose',
    )
  }
  return prepared
}

/** Unwraps a part's command. `combine` logs that of an adopted part bare, and it may well be a boolean. */
function innerCommandOf(command: unknown): unknown {
  return isObject(command) && 'part' in command && 'command' in command ? command.command : command
}
