// Calls the `beforePropose` of a state machine or of a part, and notices a validator that returns its verdict, which
// would replace the command in the log.
import type { StateMachine } from '../../interfaces/state-machine.js'
import { memoized } from './hook-memo.js'
import { ORIGIN, type Subtree, warnerOf } from './machine-tree.js'
import { callBeforePropose } from './reserved-names.js'

/**
 * Returns a function that gives the value to log for a command.
 * @param given - the application's own object, which `machine` may wrap
 * @param name - what a warning calls it
 */
export function beforeProposeOf(
  machine: Pick<StateMachine<unknown, unknown>, 'beforePropose'>,
  given: Subtree['given'],
  name: string,
): ReturnType<typeof memoized> {
  return memoized((command, context) => {
    if (machine.beforePropose === undefined) return command
    const prepared = callBeforePropose(machine, command, context, name)
    // A combined state machine unwraps the commands of an adopted part, which may well be booleans.
    if (typeof prepared === 'boolean' && Object(command) === command && !given[ORIGIN]?.parts) {
      warnerOf.get(given)?.(
        `The \`beforePropose\` of ${name} turned a command into a boolean, so \`apply\` gets that boolean instead of the command: if it is a verdict, return the command, and throw to refuse it`,
      )
    }
    return prepared
  })
}
