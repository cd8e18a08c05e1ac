// Checks the clients' results against the user's model: there must be an order of all calls, each placed between its
// invocation and its return, in which the model gives the same results. Local reads are excluded, because they don't
// guarantee linearizability.
import { isRaftError, RaftError, textOf } from '../../base/errors.js'
import type { CallAction } from '../base/calls.js'
import type { Invariants } from '../checkers/invariants.js'
import { checkLinearizability } from '../linearizability/check.js'
import type { LinearizabilityModel, LinearizabilityResult } from '../linearizability/model.js'
import type { Action } from './report.js'
import type { Operation } from '../linearizability/operation.js'

/** Time limit for checking one history, in real ms. */
const SEARCH_TIMEOUT_MS = 60_000

/** Fails the run if the history is illegal, or if the search found no verdict in time. */
export function checkHistory<Command, Query, Answer>(
  model: LinearizabilityModel<unknown, Action<Command, Query, CallAction>, Answer>,
  history: readonly Operation<Action<Command, Query, CallAction>, Answer>[],
  invariants: Invariants,
): void {
  const ordered = history.filter(({ input }) => input.type !== 'read' || input.consistency !== 'local')
  const { verdict, failure } = check(model, ordered)
  if (verdict === 'illegal') invariants.fail('linearizability', failure?.text ?? 'the history is not linearizable')
  if (verdict === 'undecided') {
    const advice = 'use fewer clients, shorter histories, or a model with `key`'
    invariants.fail('linearizability', `no order of the history was found in ${SEARCH_TIMEOUT_MS} ms: ${advice}`)
  }
}

/** Runs the check, wrapping errors from the model so that they aren't mistaken for state machine errors. */
function check<Input, Output>(
  model: LinearizabilityModel<unknown, Input, Output>,
  history: readonly Operation<Input, Output>[],
): LinearizabilityResult<Input, Output> {
  try {
    return checkLinearizability(model, history, { timeoutMs: SEARCH_TIMEOUT_MS })
  } catch (error) {
    if (isRaftError(error)) throw error
    const message = `the option \`model\` threw '${textOf(error)}', so the history was not checked`
    throw new RaftError('RAFT_INVALID_OPTION', message, { cause: error })
  }
}
