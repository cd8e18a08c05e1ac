// The public `createStateMachine`, which builds a state machine from transactions, from `apply`, or from both.
import { checkKeys, refuse } from '../base/option-checks.js'
import {
  createPlainStateMachine,
  type PlainStateMachine,
  type PlainStateMachineOptions,
} from '../state-machines/create-state-machine.js'
import type { AnyOptions } from './options.js'
import { createTransactionMachine } from './transaction-machine.js'
import type { TransactionStateMachine, TransactionStateMachineOptions } from './types.js'

const OPTIONS = [
  'initialState',
  'transactions',
  'idempotencyKeys',
  'apply',
  'since',
  'beforePropose',
  'addsData',
  'version',
  'migrations',
  'digest',
  'concurrentSnapshots',
]

/**
 * Creates a state machine whose state is plain data in memory. It is changed by `transactions`, which are ordinary
 * functions that only the leader runs, or by `apply`, which runs on every member. See docs/reference/transactions.md.
 *
 * With `apply`, a snapshot encodes the whole state in one step, which blocks the event loop, so set `concurrentSnapshots`
 * for a large state. If `apply` stores anything but plain data, such as a class instance, snapshots fail with an error
 * that names the value's path, without the keys in it.
 *
 * Create one for each node. If a node restarts on the same store with this very object, and has no snapshot to restore,
 * it resets the state to what it was at the first start before it replays the log.
 * @throws RaftError RAFT_INVALID_OPTION
 * @example
 * import { createStateMachine } from 'helios-raft'
 *
 * const visits = createStateMachine({
 *   initialState: { count: 0 },
 *   apply: (state, by) => (state.count += by),
 * })
 * const solo = newNode('solo', [{ id: 'solo', address: 'solo' }], visits)
 * await solo.start()
 * const { result } = await solo.propose(3)
 * console.log(result, visits.state.count) // 3 3
 */
export function createStateMachine<State extends object, Command, Result, Table = unknown>(
  options:
    | PlainStateMachineOptions<State, Command, Result>
    | TransactionStateMachineOptions<State, Table, Command, Result>,
): unknown extends Table
  ? PlainStateMachine<State, Command, Result>
  : TransactionStateMachine<State, Table, Command, Result>
export function createStateMachine(options: object): object {
  checkKeys(options, OPTIONS, 'option of createStateMachine')
  const given = options as Partial<AnyOptions>
  if (given.transactions !== undefined) return createTransactionMachine(given as AnyOptions)
  const unused = (['idempotencyKeys', 'since'] as const).find((name) => given[name] !== undefined)
  if (unused !== undefined) refuse(`${unused} needs the option transactions`)
  return createPlainStateMachine(options as PlainStateMachineOptions<object, unknown, unknown>)
}
