// Builds a state machine with transactions on top of a plain one, whose `apply` gets their batches.
import { RaftError } from '../base/errors.js'
import { oneOf, refuse, show } from '../base/option-checks.js'
import { isThenable } from '../base/promises.js'
import type { ApplyContext } from '../interfaces/state-machine.js'
import { ORIGIN, type Subtree } from '../node/application/machine-tree.js'
import type { AttachableOrigin } from '../node/layer-access.js'
import { createPlainStateMachine, type PlainStateMachineOptions } from '../state-machines/create-state-machine.js'
import type { StateExtension } from '../state-machines/plain-state.js'
import { encodeInput } from './calls/request.js'
import { applyEffects } from './effects/apply-effects.js'
import { Draft } from './effects/draft.js'
import { unfitEffects, visitedTooMuch } from './executor/refusals.js'
import { refuseNestedCall, TransactionTable } from './executor/transaction-table.js'
import { type Machine, NodeLink } from './node-link.js'
import { type AnyOptions, checkTransactionOptions, resolveKeySettings } from './options.js'
import { isBatch, isOwnBatch } from './state/batch-format.js'
import { TopLevelFields } from './state/top-level-fields.js'
import { TransactionState } from './state/transaction-state.js'
import { transactionErrorOf } from './transaction-error.js'
import type { TransactionOptions, Transactions, TransactionStateMachine } from './types.js'
import { asMisuse } from './values/misuse.js'
import { decodeValue } from './values/value-text.js'

type AnyMachine = TransactionStateMachine<object, Transactions<object>, unknown, unknown>
type Calls = Readonly<Record<string, (input: unknown, options?: TransactionOptions) => Promise<unknown>>>

/** What the test tools find at a state machine's `ORIGIN`. */
export interface MachineOrigin extends AttachableOrigin {
  readonly machine: Machine
}

/** @throws RaftError RAFT_INVALID_OPTION */
export function createTransactionMachine(options: AnyOptions): AnyMachine {
  checkTransactionOptions(options)
  const table = new TransactionTable(options.transactions)
  const keys = resolveKeySettings(options.idempotencyKeys)
  const callsOfNode = new WeakMap<object, Calls>()
  let replicated!: TransactionState
  const plain = createPlainStateMachine(
    plainOptionsOf(options, () => replicated),
    (state, initialValues) => {
      const isSetByLog = options.apply === undefined && options.migrations === undefined
      replicated = new TransactionState(state, new TopLevelFields(state, initialValues, isSetByLog))
      return extensionOf({ replicated, table, keys }, callsOfNode)
    },
  )
  const { state } = plain
  Object.defineProperty(plain, 'state', {
    get() {
      if (table.running === null) return state
      // A change through it would reach only the leader, and a read would miss the batch's earlier calls.
      throw asMisuse(new TypeError(`${table.running} used the \`state\` of its state machine: use its first parameter`))
    },
  })
  const migrate = (): boolean => (plain as Subtree['given'])[ORIGIN]?.migrate?.(options.version ?? 1) === true
  const methods = {
    through: (node: object): Calls => callsOfNode.get(node) ?? refuse(UNKNOWN_NODE),
    run: (name: string, input: unknown): unknown => runAlone({ replicated, table, migrate }, name, input),
  }
  return Object.assign(plain, methods) as unknown as AnyMachine
}

const UNKNOWN_NODE =
  "`through` needs the RaftNode that has this state machine, and this one can't find it: it has another one, or a " +
  'wrapper hides it. Give the node the result of createStateMachine itself, alone or as a part of `combine` or ' +
  '`states`, and pass `cluster.node` for a cluster'

function plainOptionsOf(
  options: AnyOptions,
  replicated: () => TransactionState,
): PlainStateMachineOptions<object, unknown, unknown> {
  const { initialState, apply, beforePropose, addsData, version, migrations, digest, since = 1 } = options
  const applyCommand = (state: object, command: unknown, context: ApplyContext): unknown => {
    if (apply === undefined) {
      const text = `entry ${context.index} is a command, and this state machine has no \`apply\``
      throw new RaftError('RAFT_VERSION', `${text}: start this node with the program that has it; its data is intact`)
    }
    // Before and after, because a batch may be computed while an asynchronous `apply` runs.
    replicated().onChanged()
    const result = apply(state, command, context)
    if (isThenable(result)) return Promise.resolve(result).finally(() => replicated().onChanged())
    replicated().onChanged()
    return result
  }
  return {
    initialState,
    version,
    migrations,
    concurrentSnapshots: apply === undefined || options.concurrentSnapshots,
    apply: (state, command, context) =>
      isBatch(command) && (context.version ?? 1) >= since
        ? replicated().applyBatch(command, context)
        : applyCommand(state, command, context),
    addsData: (command) => (isBatch(command) ? command.addsData : addsData?.(command) !== false),
    beforePropose(command, context) {
      if (isOwnBatch(command)) return context.version >= since ? command : refuseBefore(since, context.version)
      if (apply === undefined) refuse('this state machine has transactions and no `apply`: call them with `through`')
      const prepared = beforePropose === undefined ? command : beforePropose(command, context)
      // Such a command, perhaps from a client's request, could change anything in the state.
      if (isBatch(command) || isBatch(prepared)) refuse('a command has the field $transactions: rename it')
      return prepared
    },
    // A digest would cover the local values, in which members may differ.
    digest: digest && ((state, context) => (replicated().fields.unset.size > 0 ? '' : digest(state, context))),
  }
}

function refuseBefore(since: number, version: number): never {
  throw new RaftError(
    'RAFT_VERSION',
    `transactions run since version ${since}, and version ${version} is in force: deploy this program to every member, ` +
      "then call again; the leader's status().stateVersion.heldBackBy lists the members that lack it",
    { retryable: true },
  )
}

function extensionOf(machine: Machine, callsOfNode: WeakMap<object, Calls>): StateExtension & MachineOrigin {
  const { replicated, table } = machine
  return {
    machine,
    get unsetFields() {
      return replicated.fields.unset
    },
    get skippedAt() {
      return replicated.record.skippedAt
    },
    records: () =>
      replicated.hasBegun
        ? [
            ['$transactions', replicated.record],
            ['$idempotencyKeys', replicated.keys],
          ]
        : [],
    declaredFields: () => replicated.fields.declared(replicated.record.fields),
    restore: (stored) => replicated.restore(stored),
    keep: () => replicated.keep(),
    capture: () => replicated.capture(),
    onMigrated: () => replicated.onChanged(),
    attach(host) {
      const link = new NodeLink(host, machine)
      const callOf = (name: string) => (input: unknown, options?: TransactionOptions) => link.call(name, input, options)
      callsOfNode.set(host.node, Object.freeze(Object.fromEntries(table.names.map((name) => [name, callOf(name)]))))
      return link
    },
  }
}

interface LoneMachine extends Pick<Machine, 'replicated' | 'table'> {
  /** Runs the migrations that haven't run, as a new cluster would, and returns whether there were any. */
  migrate(): boolean
}

/** Runs a transaction without a node, through the same encodings as a call. */
function runAlone({ replicated, table, migrate }: LoneMachine, name: string, input: unknown): unknown {
  refuseNestedCall(name)
  if (!table.has(name)) refuse(`there is no transaction ${show(name)}: use ${oneOf(table.names)}`)
  if (replicated.listener !== null) {
    const text = '`run` would change the state of a running node outside the log'
    throw new RaftError('RAFT_LOCKED', `${text}: call the transaction with \`through\``)
  }
  if (migrate()) replicated.isMigratedByRun = true
  const result = table.run(new Draft(replicated.state), name, encodeInput(name, input), null)
  if (result.kind === 'threw') throw transactionErrorOf(JSON.parse(result.value))
  if (result.kind !== 'returned') throw new RaftError('RAFT_TOO_LARGE', visitedTooMuch(name).message)
  if (result.effects !== null && !applyEffects(replicated.state, JSON.parse(result.effects.text))) {
    throw new RaftError('RAFT_STATE_MACHINE', unfitEffects(name).message)
  }
  return decodeValue(result.value)
}
