// `createStateMachine` builds a state machine from an initial state and an `apply` function, and supplies `snapshot`
// and `restore`. A snapshot is the MessagePack encoding of `StoredState`.
import { msgpackCodec } from '../codec/msgpack.js'
import { RaftError } from '../errors.js'
import type { ApplyContext, StateMachine } from '../interfaces/state-machine.js'
import { joined } from '../node/platform/peekable-stream.js'
import { snapshotChunks } from '../node/platform/snapshot-chunks.js'
import { checkFunction, checkKeys, isOptions, refuse, show } from '../option-checks.js'
import { isPlainObject } from '../values.js'
import { fromTable, type StateTable, toTable } from './state-table.js'

/** Options of `createStateMachine`. */
export interface PlainStateMachineOptions<State extends object, Command, Result> {
  /**
   * The state before the first command, the same on every node. It is copied. Use a plain object that holds primitives,
   * plain objects, arrays, `Map`, `Set`, `Date` and `Uint8Array`. A top-level field that you add in a later release
   * gets its initial value when an older snapshot is restored.
   */
  readonly initialState: State
  /** Changes `state` in place, and returns the command's result. The rules of `StateMachine.apply` hold. */
  readonly apply: (state: State, command: Command, context: ApplyContext) => Result | Promise<Result>
  /** See `StateMachine.beforePropose`. @defaultValue none */
  readonly beforePropose?: ((command: Command, context: { readonly version: number }) => unknown) | undefined
  /** See `StateMachine.version`. @defaultValue 1 */
  readonly version?: number | undefined
  /** See `StateMachine.digest`. @defaultValue none */
  readonly digest?: ((state: State, context: { readonly version: number }) => string | Promise<string>) | undefined
}

/** What `createStateMachine` returns. */
export interface PlainStateMachine<State extends object, Command, Result> extends StateMachine<Command, Result> {
  /** The current state, for `node.read`. Only `apply` may change it. Don't keep it, because a restore replaces it. */
  readonly state: State
}

/** `fields` are the top-level fields of the writer's `initialState`. */
type StoredState = readonly [format: typeof FORMAT, fields: readonly string[], table: StateTable]

const FORMAT = 'helios-raft/state/1'

/**
 * Creates a state machine whose state is plain data in memory. A snapshot encodes the whole state in one step, which
 * blocks the event loop, so implement `StateMachine` yourself for a large state. If `apply` stores something else, such
 * as a class instance, snapshots fail with an error that names its path.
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
  const { initialState, apply, beforePropose, version, digest } = options
  const fields = Object.keys(initialState)
  const encode = (state: State, name: string): Uint8Array =>
    msgpackCodec.encode([FORMAT, fields, toTable(state, name)] satisfies StoredState)
  const initial = new Uint8Array(encode(initialState, 'initialState'))

  const machine: PlainStateMachine<State, Command, Result> & { state: State } = {
    state: decode(initial).state as State,
    apply: (command, context) => apply(machine.state, command, context),
    snapshot: () => snapshotChunks(encode(machine.state, 'state')),
    async restore(chunks) {
      const restored = decode(await readAll(chunks))
      // Nodes that replay the log start with these fields, so a node that restores must get them too.
      const added = Object.entries(decode(initial).state).filter(
        ([field]) => !restored.fields.includes(field) && !Object.hasOwn(restored.state, field),
      )
      machine.state = Object.assign(restored.state, Object.fromEntries(added)) as State
    },
    ...(beforePropose !== undefined && { beforePropose }),
    ...(version !== undefined && { version }),
    ...(digest !== undefined && { digest: (context) => digest(machine.state, context) }),
  }
  return machine
}

function checkOptions<State extends object, Command, Result>(
  options: PlainStateMachineOptions<State, Command, Result>,
): void {
  checkKeys(options, ['initialState', 'apply', 'beforePropose', 'version', 'digest'], 'option of createStateMachine')
  const { initialState, apply, beforePropose, digest } = options
  if (!isOptions(initialState) || !isPlainObject(initialState))
    refuse(`initialState is ${show(initialState)}: use an object literal, such as { count: 0 } or { users: new Map() }`)
  checkFunction('apply', apply, 'a function, (state, command) => result')
  if (beforePropose !== undefined) checkFunction('beforePropose', beforePropose, 'a function, (command) => command')
  if (digest !== undefined) checkFunction('digest', digest, 'a function, (state) => string')
}

function decode(bytes: Uint8Array): { readonly fields: readonly string[]; readonly state: object } {
  try {
    const [format, fields, table] = msgpackCodec.decode(bytes) as StoredState
    if (format === FORMAT) return { fields, state: fromTable(table) }
  } catch {
    // Reported below. It is not RAFT_CORRUPTION, because the store has verified the checksum of these bytes.
  }
  throw new RaftError(
    'RAFT_VERSION',
    'the snapshot was not written by createStateMachine, or by a newer release of it: start the program that wrote it',
  )
}

async function readAll(chunks: AsyncIterable<Uint8Array>): Promise<Uint8Array> {
  const pieces: Uint8Array[] = []
  let sizeBytes = 0
  for await (const chunk of chunks) {
    pieces.push(new Uint8Array(chunk))
    sizeBytes += chunk.length
  }
  return joined(pieces, sizeBytes)
}
