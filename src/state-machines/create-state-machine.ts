// `createStateMachine` builds a state machine from an initial state and an `apply` function, and supplies `snapshot`
// and `restore`. A snapshot is a MessagePack array of `FORMAT`, the top-level fields of `initialState`, and the table.
import { msgpackCodec } from '../codec/msgpack.js'
import { RaftError } from '../base/errors.js'
import type { ApplyContext, SnapshotContext, StateMachine } from '../interfaces/state-machine.js'
import { CAPTURED, markStream } from '../node/application/live-streams.js'
import { chunksOf } from '../node/application/snapshot-chunks.js'
import { ORIGIN, type Origin, type Reset } from '../node/application/machine-tree.js'
import { finish, finishInTurns, type StepHost, stepHosts, type Steps } from '../node/application/steps.js'
import { checkBoolean, checkFunction, checkKeys, isOptions, refuse, show } from '../base/option-checks.js'
import { isPlainObject, joined } from '../base/values.js'
import { concurrentSnapshot } from './concurrent-snapshot.js'
import { decodeTable } from './decode-table.js'
import { Migrations } from './migrations.js'
import { MsgpackReader } from './msgpack-reader.js'
import { keeperOfRestore } from './restore-parts.js'
import { captureState } from './state-reset.js'
import { encodeTable, type PathOptions, replaceFields } from './state-table.js'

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

interface DecodedState {
  /** The top-level fields of `initialState` in the program that wrote the snapshot. */
  readonly fields: readonly string[]
  /** The top-level fields of the state. */
  readonly values: ReadonlyMap<string, unknown>
}

const FORMAT = 'helios-raft/state/1'

/**
 * Creates a state machine whose state is plain data in memory. A snapshot encodes the whole state in one step, which
 * blocks the event loop, so set `concurrentSnapshots` for a large state. If `apply` stores anything but plain
 * data, such as a class instance, snapshots fail with an error that names the value's path, without the keys in it.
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
  const initial = encode(initialState, startOf(fields), { name: 'initialState', showsKeys: true })
  const isConcurrent = options.concurrentSnapshots === true

  // A restore reuses this state object, so that a copy such as `{ ...machine }` sees the restored state.
  const state = (Object.getPrototypeOf(initialState) === null ? Object.create(null) : {}) as State
  const initialValues = (): DecodedState['values'] => finish(decode([initial], state)).values
  replaceFields(state, initialValues())
  const migrations = options.migrations === undefined ? null : new Migrations(state, options.migrations, version)

  const machine: PlainStateMachine<State, Command, Result> = {
    state,
    apply(command, context) {
      migrations?.catchUp(context)
      return apply(state, command, context)
    },
    snapshot(context?: SnapshotContext) {
      migrations?.catchUp(context)
      const signal = context?.signal
      const host = signal && stepHosts.get(signal)
      if (migrations !== null) host?.onMigrations?.()
      const pathOptions = { fields, showsKeys: host?.showsKeys === true }
      const chunks = isConcurrent
        ? concurrentSnapshot(state, startOf(fields), pathOptions, signal)
        : chunksOf(encode(state, startOf(fields), pathOptions))
      return markStream(chunks, CAPTURED)
    },
    async restore(chunks, meta) {
      const host = isConcurrent ? (stepHosts.get(meta) ?? stepHosts.get(chunks)) : undefined
      const pieces = await readPieces(chunks, host)
      const stored = host ? await finishInTurns(decode(pieces, state), host) : finish(decode(pieces, state))
      host?.check()
      migrations?.restored(meta)
      const isCurrent = stored.fields.length === fields.length && fields.every((key, at) => key === stored.fields[at])
      replaceFields(state, isCurrent ? stored.values : upgrade(stored, initialValues()))
    },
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
  if (isConcurrent) keeperOfRestore.set(machine.restore, () => keepFields(state, migrations))
  const origin: Origin = {
    machine,
    state,
    initialFields: fields,
    // Not `initial`, because the application may have filled the state before the start.
    capture: () => capture(state, migrations),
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

async function readPieces(chunks: AsyncIterable<Uint8Array>, host: StepHost | undefined): Promise<Uint8Array[]> {
  const pieces: Uint8Array[] = []
  for await (const chunk of chunks) {
    host?.check()
    // The chunk's source may reuse its buffer.
    pieces.push(new Uint8Array(chunk))
  }
  return pieces
}

/** Returns the rollback of a restore, which replaces only the top-level fields and the migrated version. */
function keepFields(state: object, migrations: Migrations | null): () => void {
  const fields = new Map(Object.entries(state))
  const resetMigrations = migrations?.capture()
  return () => {
    replaceFields(state, fields)
    resetMigrations?.()
  }
}

function capture(state: object, migrations: Migrations | null): Reset | null {
  const resetState = captureState(state)
  const resetMigrations = migrations?.capture()
  if (resetState === null) return null
  return (onReplaced) => {
    const isReset = resetState(onReplaced)
    if (isReset) resetMigrations?.()
    return isReset
  }
}

function checkOptions<State extends object, Command, Result>(
  options: PlainStateMachineOptions<State, Command, Result>,
): void {
  checkKeys(
    options,
    ['initialState', 'apply', 'beforePropose', 'addsData', 'version', 'migrations', 'digest', 'concurrentSnapshots'],
    'option of createStateMachine',
  )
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

/**
 * Adds the fields that were added to `initialState` after the snapshot was written. They are ordered as in `initial`,
 * to match a node that replays the log, because a digest or a loop over the state can observe the order.
 */
function upgrade({ fields, values }: DecodedState, initial: DecodedState['values']): DecodedState['values'] {
  const notDeleted = [...initial].filter(([key]) => values.has(key) || !fields.includes(key))
  return new Map([...notDeleted, ...values])
}

function encode(state: object, start: Uint8Array, pathOptions: PathOptions): Uint8Array {
  return joined([start, ...finish(encodeTable(state, pathOptions))])
}

/** Returns the bytes of a snapshot that precede its table. */
function startOf(fields: readonly string[]): Uint8Array {
  // The last byte is the empty table.
  return msgpackCodec.encode([FORMAT, fields, []]).subarray(0, -1)
}

/**
 * Decodes a snapshot. Empties `pieces`, so that each can be collected as soon as it is copied.
 * @param state - the target for any reference from the state to its own root; it isn't changed
 * @throws RaftError RAFT_VERSION
 */
export function* decode(pieces: Uint8Array[], state: object): Steps<DecodedState> {
  let end = pieces.reduce((sum, { length }) => sum + length, 0)
  const reader = new MsgpackReader(new Uint8Array(end))
  for (let piece = pieces.pop(); piece !== undefined; piece = pieces.pop()) {
    end -= piece.length
    reader.bytes.set(piece, end)
    yield
  }
  try {
    const [format, fields] = reader.array() === 3 ? reader.values(2) : []
    if (format === FORMAT) return { fields: fields as string[], values: yield* decodeTable(reader, state) }
  } catch {
    // An undecodable snapshot is reported below as RAFT_VERSION, not RAFT_CORRUPTION, because its checksum was valid.
  }
  throw new RaftError(
    'RAFT_VERSION',
    'the snapshot was not written by createStateMachine, or by a newer release of it: start the program that wrote it',
  )
}
