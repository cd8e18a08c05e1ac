// Builds a state machine from an initial state and an `apply` function, and supplies `snapshot` and `restore`. This is
// `createStateMachine` without the option `transactions`, which src/transactions adds.
import type { ApplyContext, SnapshotContext, StateMachine } from '../interfaces/state-machine.js'
import { ORIGIN, type Origin } from '../node/application/machine-tree.js'
import { checkBoolean, checkFunction, isOptions, refuse, show } from '../base/option-checks.js'
import { isPlainObject } from '../base/values.js'
import { type Extend, PlainState } from './plain-state.js'
import { keeperOfRestore } from './restore-parts.js'

/** Options of `createStateMachine`. */
export interface PlainStateMachineOptions<State extends object, Command, Result> {
  /**
   * The state before the first command, the same on every node. The value is copied. Use a plain object that holds
   * primitives, plain objects, arrays, `Map`, `Set`, `Date`, `Uint8Array` and `Buffer`. A top-level field that you add
   * in a later release gets its initial value when an older snapshot is restored. Make no other change to
   * `initialState` between releases: a node that replays the log would see the change, and one that restores a snapshot
   * would not.
   */
  readonly initialState: State
  /**
   * Changes `state` in place, and returns the command's result. The rules of `StateMachine.apply` hold. Don't put an
   * outside object, such as a constant, into the state: use a copy.
   */
  readonly apply: (state: State, command: Command, context: ApplyContext) => Result | Promise<Result>
  /** Checks or converts a command before it is proposed, as `StateMachine.beforePropose` does. @defaultValue none */
  readonly beforePropose?: ((command: Command, context: { readonly version: number }) => unknown) | undefined
  /** Returns false for a command that can't make the state larger, as `StateMachine.addsData` does. @defaultValue none */
  readonly addsData?: ((command: Command) => boolean) | undefined
  /** The state machine's version, as in `StateMachine.version`. @defaultValue 1 */
  readonly version?: number | undefined
  /**
   * Converts the state for a new version, by that version's number: `{ 2(state) { … } }`. Each function changes `state` in
   * place, once, at the same index on every member, before the first command of its version. A new cluster runs them all,
   * in order. The rules of `apply` hold, and a migration must be synchronous. Never add, change or remove the migration
   * of a version that is active.
   * @defaultValue none
   */
  readonly migrations?: { readonly [version: number]: (state: State) => void } | undefined
  /**
   * Returns a hash of the state for comparing replicas, as `StateMachine.digest` does.
   * @defaultValue none: the node hashes each top-level field
   */
  readonly digest?: ((state: State, context: { readonly version: number }) => string | Promise<string>) | undefined
  /**
   * Encodes a snapshot in short steps while commands are applied, and restores one in short steps, so that a large
   * state doesn't block the event loop. Keep the records in `Map`s, at any depth: a snapshot copies a record when a
   * `Map` first hands it out, and everything else when it begins.
   *
   * `apply` MUST reach records only through the state's own methods. A change through a reference or an iterator that is
   * kept from an earlier command, or through `Map.prototype.get.call`, silently corrupts the snapshot.
   * `testStateMachine` and `simulate` check that.
   * @defaultValue false
   */
  readonly concurrentSnapshots?: boolean | undefined
}

/** What `createStateMachine` returns. */
export interface PlainStateMachine<State extends object, Command, Result> extends StateMachine<Command, Result> {
  /** The current state, for `node.read`. Only `apply` may change it. A restore replaces all its fields. */
  readonly state: State
}

/** @throws RaftError RAFT_INVALID_OPTION */
export function createPlainStateMachine<State extends object, Command, Result>(
  options: PlainStateMachineOptions<State, Command, Result>,
  extend?: Extend,
): PlainStateMachine<State, Command, Result> {
  checkOptions(options)
  const { initialState, apply, beforePropose, addsData, version, digest } = options
  const plain = new PlainState(initialState, options, extend)
  const { state, migrations } = plain

  const machine: PlainStateMachine<State, Command, Result> = {
    state,
    apply(command, context) {
      migrations?.catchUp(context)
      return apply(state, command, context)
    },
    snapshot: (context?: SnapshotContext) => plain.snapshot(context),
    restore: (chunks, meta) => plain.restore(chunks, meta),
    ...(beforePropose !== undefined && { beforePropose }),
    ...(addsData !== undefined && { addsData }),
    ...(version !== undefined && { version }),
    ...(digest !== undefined && {
      digest(context) {
        migrations?.catchUp(context)
        return digest(state, context)
      },
    }),
  }
  if (options.concurrentSnapshots === true) keeperOfRestore.set(machine.restore, () => plain.keep())
  const origin: Origin = {
    machine,
    state,
    initialFields: plain.initialFields,
    ...(plain.extension !== undefined && { transactions: plain.extension }),
    capture: () => plain.capture(),
    migrate: (activeVersion) => migrations?.run(activeVersion) ?? false,
  }
  return Object.assign(withOverlap(machine), { [ORIGIN]: origin })
}

/**
 * Sets the property `concurrentSnapshots`, because even without that option the stream is fixed at the call. A program
 * may replace `snapshot` with one that reads live state, so the property is false then, and isn't copied by a spread.
 */
function withOverlap<Machine extends { readonly snapshot: unknown }>(machine: Machine): Machine {
  const { snapshot } = machine
  return Object.defineProperty(machine, 'concurrentSnapshots', {
    configurable: true,
    get(this: Machine) {
      return this.snapshot === snapshot
    },
    set(this: Machine, value: unknown) {
      Object.defineProperty(this, 'concurrentSnapshots', { value, writable: true, configurable: true })
    },
  })
}

function checkOptions<State extends object, Command, Result>(
  options: PlainStateMachineOptions<State, Command, Result>,
): void {
  const { initialState, apply, beforePropose, addsData, digest, concurrentSnapshots } = options
  if (!isOptions(initialState) || !isPlainObject(initialState)) {
    refuse(`initialState is ${show(initialState)}: use an object literal, such as { count: 0 } or { users: new Map() }`)
  }
  checkFunction('apply', apply, 'a function, (state, command) => result')
  if (beforePropose !== undefined) checkFunction('beforePropose', beforePropose, 'a function, (command) => command')
  if (addsData !== undefined) checkFunction('addsData', addsData, 'a function, (command) => boolean')
  if (digest !== undefined) checkFunction('digest', digest, 'a function, (state) => string')
  if (concurrentSnapshots !== undefined) checkBoolean('concurrentSnapshots', concurrentSnapshots)
}
