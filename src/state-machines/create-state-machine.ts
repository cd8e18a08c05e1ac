// `createStateMachine` builds a state machine from an initial state and an `apply` function, and supplies `snapshot`
// and `restore`. A snapshot is the MessagePack encoding of `StoredState`.
import { msgpackCodec } from '../codec/msgpack.js'
import { RaftError } from '../errors.js'
import type { ApplyContext, StateMachine } from '../interfaces/state-machine.js'
import { chunksOf, readAll } from '../node/platform/snapshot-chunks.js'
import { ORIGIN, type Origin } from '../node/platform/machine-tree.js'
import { checkFunction, checkKeys, isOptions, refuse, show } from '../option-checks.js'
import { isPlainObject, joined } from '../values.js'
import { captureState } from './state-reset.js'
import { encodeTable, fromTable, replaceFields, type StateTable } from './state-table.js'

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
   * Changes `state` in place, and returns the command's result. The rules of `StateMachine.apply` hold. Don't return an
   * object that belongs to the state, and don't put an outside object, such as a constant, into the state. Use a copy
   * in both cases.
   */
  readonly apply: (state: State, command: Command, context: ApplyContext) => Result | Promise<Result>
  /** Checks or converts a command before it is proposed, as `StateMachine.beforePropose` does. @defaultValue none */
  readonly beforePropose?: ((command: Command, context: { readonly version: number }) => unknown) | undefined
  /** Returns false for a command that can't make the state larger, as `StateMachine.addsData` does. @defaultValue none */
  readonly addsData?: ((command: Command) => boolean) | undefined
  /** The state machine's version, as in `StateMachine.version`. @defaultValue 1 */
  readonly version?: number | undefined
  /**
   * Returns a hash of the state for comparing replicas, as `StateMachine.digest` does.
   * @defaultValue none: the node hashes each top-level field, and only reports a difference
   */
  readonly digest?: ((state: State, context: { readonly version: number }) => string | Promise<string>) | undefined
}

/** What `createStateMachine` returns. */
export interface PlainStateMachine<State extends object, Command, Result> extends StateMachine<Command, Result> {
  /** The current state, for `node.read`. Only `apply` may change it. A restore replaces all its fields. */
  readonly state: State
}

/** The content of a snapshot. `fields` lists the top-level fields of `initialState` in the program that wrote it. */
type StoredState = readonly [format: typeof FORMAT, fields: readonly string[], table: StateTable]

interface DecodedState {
  /** The top-level fields of `initialState` in the program that wrote the snapshot. */
  readonly fields: readonly string[]
  /** The top-level fields of the state. */
  readonly values: ReadonlyMap<string, unknown>
}

const FORMAT = 'helios-raft/state/1'

/**
 * Creates a state machine whose state is plain data in memory. A snapshot encodes the whole state in one step, which
 * blocks the event loop, so implement `StateMachine` yourself for a large state. If `apply` stores anything but plain
 * data, such as a class instance, snapshots fail with an error that names the value's path.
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
export function createStateMachine<State extends object, Command, Result>(
  options: PlainStateMachineOptions<State, Command, Result>,
): PlainStateMachine<State, Command, Result> {
  checkOptions(options)
  const { initialState, apply, beforePropose, addsData, version, digest } = options
  const fields = Object.keys(initialState)
  const initial = encode(initialState, 'initialState', fields)

  // A restore reuses this state object, so that a copy such as `{ ...machine }` sees the restored state.
  const state = (Object.getPrototypeOf(initialState) === null ? Object.create(null) : {}) as State
  replaceFields(state, decode(initial, state).values)

  const machine: PlainStateMachine<State, Command, Result> = {
    state,
    apply: (command, context) => apply(state, command, context),
    snapshot: () => chunksOf(encode(state, 'state', fields)),
    async restore(chunks) {
      const stored = decode(await readAll(chunks), state)
      const isCurrent = stored.fields.length === fields.length && fields.every((key, at) => key === stored.fields[at])
      replaceFields(state, isCurrent ? stored.values : upgrade(stored, decode(initial, state).values))
    },
    ...(beforePropose !== undefined && { beforePropose }),
    ...(addsData !== undefined && { addsData }),
    ...(version !== undefined && { version }),
    ...(digest !== undefined && { digest: (context) => digest(state, context) }),
  }
  // Not `initial`, because the application may have filled the state before the start.
  const origin: Origin = { machine, state, initialFields: fields, capture: () => captureState(state) }
  return Object.assign(machine, { [ORIGIN]: origin })
}

function checkOptions<State extends object, Command, Result>(
  options: PlainStateMachineOptions<State, Command, Result>,
): void {
  checkKeys(
    options,
    ['initialState', 'apply', 'beforePropose', 'addsData', 'version', 'digest'],
    'option of createStateMachine',
  )
  const { initialState, apply, beforePropose, addsData, digest } = options
  if (!isOptions(initialState) || !isPlainObject(initialState)) {
    refuse(`initialState is ${show(initialState)}: use an object literal, such as { count: 0 } or { users: new Map() }`)
  }
  checkFunction('apply', apply, 'a function, (state, command) => result')
  if (beforePropose !== undefined) checkFunction('beforePropose', beforePropose, 'a function, (command) => command')
  if (addsData !== undefined) checkFunction('addsData', addsData, 'a function, (command) => boolean')
  if (digest !== undefined) checkFunction('digest', digest, 'a function, (state) => string')
}

/**
 * Adds the fields that were added to `initialState` after the snapshot was written. They are ordered as in `initial`,
 * to match a node that replays the log, because a digest or a loop over the state can observe the order.
 */
function upgrade({ fields, values }: DecodedState, initial: DecodedState['values']): DecodedState['values'] {
  const notDeleted = [...initial].filter(([key]) => values.has(key) || !fields.includes(key))
  return new Map([...notDeleted, ...values])
}

function encode(state: object, name: string, fields: readonly string[]): Uint8Array {
  const table = encodeTable(state, name)
  // The last byte is the empty table.
  const start = msgpackCodec.encode([FORMAT, fields, []] satisfies StoredState).subarray(0, -1)
  return joined([start, ...table])
}

function decode(bytes: Uint8Array, state: object): DecodedState {
  try {
    const [format, fields, table] = msgpackCodec.decode(bytes) as StoredState
    if (format === FORMAT) return { fields, values: fromTable(table, state) }
  } catch {
    // An undecodable snapshot is reported below as RAFT_VERSION, not RAFT_CORRUPTION, because its checksum was valid.
  }
  throw new RaftError(
    'RAFT_VERSION',
    'the snapshot was not written by createStateMachine, or by a newer release of it: start the program that wrote it',
  )
}
