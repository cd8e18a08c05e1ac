// The public types of a state machine with transactions.
import type { CallOptions } from '../node/options/call-options.js'
import type { AnyRaftNode } from '../node/raft-node.js'
import type { PlainStateMachine, PlainStateMachineOptions } from '../state-machines/create-state-machine.js'

/**
 * Functions that read and change the state, by name. Only the leader runs one, and the log carries its effects. So it may
 * throw, read the clock, draw ids, use any library, and change in any release. It must be synchronous, and have no side
 * effects, because it may run more than once for one call.
 */
export type Transactions<State> = Readonly<Record<string, (state: State, input: never) => unknown>>

/** Options of a call to a transaction. */
export interface TransactionOptions extends CallOptions {
  /**
   * Makes a retry safe: calls with the same key share the first one's result or error, on any member. The same key with
   * another transaction or input rejects with RAFT_KEY_REUSED. From 1 to 256 characters.
   * @defaultValue none: each call runs the transaction
   */
  idempotencyKey?: string | undefined
}

/** What `through` returns: for each transaction, a function that takes its input and resolves with its result. */
export type TransactionCalls<Table> = {
  readonly [Name in keyof Table]: Table[Name] extends (state: never, ...input: infer Input) => infer Result
    ? [PromiseLike<unknown>] extends [Result]
      ? (...args: [...InputOf<Input>, options?: TransactionOptions]) => Promise<Result>
      : [Extract<Result, PromiseLike<unknown>>] extends [never]
        ? (...args: [...InputOf<Input>, options?: TransactionOptions]) => Promise<Result>
        : 'a transaction must be synchronous'
    : never
}

/** Further parameters get no value, because a call's second argument is its options. */
type InputOf<Input extends readonly unknown[]> = [] extends Input ? [input?: Input[0]] : [input: Input[0]]

/** Options of `createStateMachine` with transactions. */
export interface TransactionStateMachineOptions<State extends object, Table, Command = unknown, Result = unknown>
  extends Omit<PlainStateMachineOptions<State, Command, Result>, 'initialState' | 'apply' | 'concurrentSnapshots'> {
  /**
   * The state before the first transaction. The value is copied. Use a plain object that holds primitives, plain
   * objects, arrays, `Map`, `Set`, `Date`, `Uint8Array` and `Buffer`. Each top-level field enters the log once, so any
   * release may add fields or edit their values, and all must fit into one command. Beside `apply` or `migrations`, a
   * release may only add fields.
   */
  readonly initialState: State
  /** The transactions, by name. Each gets a view of the state and the call's input, and returns the call's result. */
  readonly transactions: Table & Transactions<NoInfer<State>>
  /**
   * How long idempotency keys are kept, in ms, and how many bytes they may take on each member. When they are used up,
   * calls with a new key reject with RAFT_OVERLOADED. The leader's values count.
   * @defaultValue `{ ttlMs: 3_600_000, maxBytes: 256 * 1024 * 1024 }`
   */
  readonly idempotencyKeys?: { readonly ttlMs?: number | undefined; readonly maxBytes?: number | undefined } | undefined
  /**
   * Applies the commands of `propose`, for a cluster that is moving to transactions. It needs `since`. Each command makes
   * the batch of transactions behind it run again, so steady commands starve them.
   * @defaultValue none: `propose` is refused
   */
  readonly apply?: PlainStateMachineOptions<State, Command, Result>['apply'] | undefined
  /**
   * The `version` from which transactions run. Until it is in force, calls reject with a retryable RAFT_VERSION. Give it
   * a version that no release without transactions has, and never change it.
   * @defaultValue 1, but required beside `apply`
   */
  readonly since?: number | undefined
  /**
   * As for a state machine without transactions. Without `apply`, snapshots are always concurrent.
   * @defaultValue false
   */
  readonly concurrentSnapshots?: boolean | undefined
}

/** What `createStateMachine` returns for `transactions`. */
export interface TransactionStateMachine<State extends object, Table, Command = unknown, Result = unknown>
  extends PlainStateMachine<State, Command, Result> {
  /**
   * Returns the calls of the transactions on a node. A call works on any member, and resolves once a majority has its
   * effects on disk and this node has applied them. Calls on one node take effect in call order, as long as none fails.
   * It rejects with a `TransactionError` if the transaction throws, and otherwise as `propose` does.
   * @param node - the node that has this state machine, alone or as a part
   * @throws RaftError RAFT_INVALID_OPTION if it doesn't, or a wrapper hides it
   */
  through(node: AnyRaftNode): TransactionCalls<Table>
  /**
   * Runs a transaction on this object's state, without a node, for a unit test. Values are copied and refused as in a
   * call.
   * @throws TransactionError if the transaction throws; RaftError RAFT_LOCKED while a node uses this state machine
   */
  run<Name extends keyof Table>(
    name: Name,
    ...input: Table[Name] extends (state: never, ...input: infer Input) => unknown ? InputOf<Input> : never
  ): Table[Name] extends (...args: never) => infer Value ? Value : never
}
