// `sinceVersion` keeps a new kind of command out of the log until every member's program can apply it.
import { RaftError } from '../base/errors.js'
import { isOptions, refuse, show } from '../base/option-checks.js'

/**
 * Returns a `beforePropose`, or a `validate` for a `LevelState`, that refuses each command until the version that
 * introduced it is in force. The refusal is a retryable RAFT_VERSION. Raise the state machine's `version` too.
 * In TypeScript, `sinceVersion<Command>(…)` checks the names of the types.
 * @param versions - the version that introduced each `type` of command, where a type that is left out has always
 *   existed; or a function that returns a command's version
 * @throws RaftError RAFT_INVALID_OPTION
 * @example
 * import { createStateMachine, sinceVersion } from 'helios-raft'
 *
 * const till = createStateMachine({
 *   initialState: { cents: 0 },
 *   version: 2,
 *   beforePropose: sinceVersion({ refund: 2 }),
 *   apply: (state, { type, cents }) => (state.cents += type === 'refund' ? -cents : cents),
 * })
 * const shop = newNode('shop', [{ id: 'shop', address: 'shop' }], till)
 * await shop.start()
 * const { result } = await shop.propose({ type: 'refund', cents: 5 })
 * console.log(result) // -5
 */
export function sinceVersion<Command>(
  versions: NoInfer<
    | { readonly [Type in Command extends { readonly type: infer Name extends string } ? Name : string]?: number }
    | ((command: Command) => number)
  >,
): (command: Command, context: { readonly version: number }) => Command {
  const versionOf = typeof versions === 'function' ? versions : lookUpIn(versions)
  return (command, { version }) => {
    const since = checked(versionOf(command))
    if (since <= version) return command
    const type = typeOf(command)
    throw new RaftError(
      'RAFT_VERSION',
      `${typeof type === 'string' ? `the command ${show(type)}` : 'this command'} exists since version ${since}, and version ${version} is in force: ` +
        `deploy a program whose state machine has \`version\` ${since} to every member, then try again; ` +
        "the leader's status().stateVersion.heldBackBy lists the members that lack it",
      { retryable: true },
    )
  }
}

function lookUpIn(versions: unknown): (command: unknown) => number {
  if (!isOptions(versions)) {
    refuse(`sinceVersion is given ${show(versions)}: give the version of each type of command, such as { refund: 2 }`)
  }
  const byType = new Map<unknown, number>(
    Object.entries(versions as object).map(([type, since]) => [type, checked(since)]),
  )
  return (command) => byType.get(typeOf(command)) ?? 1
}

function typeOf(command: unknown): unknown {
  return (command as { readonly type?: unknown } | null | undefined)?.type
}

function checked(since: unknown): number {
  if (typeof since === 'number' && Number.isInteger(since) && since >= 1) return since
  return refuse(`sinceVersion has the version ${show(since)} for a command: use a whole number from 1`)
}
