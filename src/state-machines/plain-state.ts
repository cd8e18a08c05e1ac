// The state of `createStateMachine`, and all that replaces or copies it as a whole: snapshots, restores and resets.
import { RaftError } from '../base/errors.js'
import type { SnapshotContext, SnapshotMeta } from '../interfaces/state-machine.js'
import { CAPTURED, markStream } from '../node/application/live-streams.js'
import type { Reset, TransactionsOrigin } from '../node/application/machine-tree.js'
import { chunksOf } from '../node/application/snapshot-chunks.js'
import { finish, finishInTurns, type StepHost, stepHosts } from '../node/application/steps.js'
import { joined } from '../base/values.js'
import { concurrentSnapshot } from './concurrent-snapshot.js'
import { Migrations } from './migrations.js'
import { captureState } from './state-reset.js'
import { decode, type DecodedState, rootRowOf, startOf, withNewFields } from './state-snapshot.js'
import { encodeTable, replaceFields, type Row, rowOf, type TableOptions } from './state-table.js'

type Values = DecodedState['values']

/** What transactions keep beside a plain state. */
export interface StateExtension extends TransactionsOrigin {
  /** Returns the top-level fields that a snapshot lists as declared. */
  declaredFields(): readonly string[]
  /**
   * Takes the records of a snapshot, while the state still has its old fields.
   * @returns the new fields; null if the usual rule for `initialState` gives them
   */
  restore(stored: DecodedState): Values | null
  /** Returns the rollback of a restore. */
  keep(): () => void
  /** Returns a function that brings back the current records, however they change meanwhile. */
  capture(): () => void
  onMigrated(): void
}

/** Gets the state once it has its initial values, and a function that returns new copies of those. */
export type Extend = (state: object, initialValues: () => Values) => StateExtension

interface PlainStateOptions {
  readonly version?: number | undefined
  readonly migrations?: unknown
  readonly concurrentSnapshots?: boolean | undefined
}

export class PlainState<State extends object> {
  /** A restore reuses this object, so that a copy such as `{ ...machine }` sees the restored state. */
  readonly state: State
  readonly initialFields: readonly string[]
  readonly migrations: Migrations | null
  readonly extension: StateExtension | undefined
  readonly #initial: Uint8Array
  readonly #isConcurrent: boolean

  /** @throws RaftError RAFT_INVALID_OPTION */
  constructor(initialState: State, options: PlainStateOptions, extend?: Extend) {
    const { migrations, version, concurrentSnapshots } = options
    this.initialFields = Object.keys(initialState)
    this.#initial = encode(initialState, startOf(this.initialFields), { name: 'initialState', showsKeys: true })
    this.#isConcurrent = concurrentSnapshots === true
    this.state = (Object.getPrototypeOf(initialState) === null ? Object.create(null) : {}) as State
    replaceFields(this.state, this.#initialValues())
    this.extension = extend?.(this.state, () => this.#initialValues())
    const onMigrated = (): void => this.extension?.onMigrated()
    this.migrations = migrations === undefined ? null : new Migrations(this.state, migrations, version, onMigrated)
  }

  snapshot(context: SnapshotContext | undefined): AsyncIterable<Uint8Array> {
    const { state, migrations, extension } = this
    migrations?.catchUp(context)
    const signal = context?.signal
    const host = signal && stepHosts.get(signal)
    if (migrations !== null) host?.onMigrations?.()
    const fields = extension?.declaredFields() ?? this.initialFields
    const records = extension?.records().map(([, record]) => record) ?? []
    const start = startOf(fields, records.length > 0)
    const showsKeys = host?.showsKeys === true
    const options = { fields, showsKeys, rootRow: this.#rootRow(records, showsKeys) }
    const chunks = this.#isConcurrent
      ? concurrentSnapshot(state, start, options, signal)
      : chunksOf(encode(state, start, options))
    return markStream(chunks, CAPTURED)
  }

  async restore(chunks: AsyncIterable<Uint8Array>, meta: SnapshotMeta): Promise<void> {
    const { state, extension } = this
    const host = this.#isConcurrent ? (stepHosts.get(meta) ?? stepHosts.get(chunks)) : undefined
    const pieces = await readPieces(chunks, host)
    const stored = host ? await finishInTurns(decode(pieces, state), host) : finish(decode(pieces, state))
    host?.check()
    if (stored.records.length > 0 && extension === undefined) {
      const advice = 'keep that option, even if it is empty'
      throw new RaftError('RAFT_VERSION', `the snapshot is of a state machine with \`transactions\`: ${advice}`)
    }
    this.migrations?.restored(meta)
    replaceFields(state, extension?.restore(stored) ?? this.#valuesOf(stored))
  }

  /** Returns the rollback of a restore, which replaces only the top-level fields, the records and the migrated version. */
  keep(): () => void {
    const fields = new Map(Object.entries(this.state))
    const resetMigrations = this.migrations?.capture()
    const resetRecords = this.extension?.keep()
    return () => {
      replaceFields(this.state, fields)
      resetMigrations?.()
      resetRecords?.()
    }
  }

  /** Captures the current state and not the initial one, because the application may have filled it before the start. */
  capture(): Reset | null {
    const resetState = captureState(this.state)
    const resetMigrations = this.migrations?.capture()
    const resetRecords = this.extension?.capture()
    if (resetState === null) return null
    return (onReplaced) => {
      if (!resetState(onReplaced)) return false
      resetMigrations?.()
      resetRecords?.()
      return true
    }
  }

  #initialValues(): Values {
    return finish(decode([this.#initial], this.state)).values
  }

  #valuesOf(stored: DecodedState): Values {
    const fields = this.initialFields
    const isCurrent = stored.fields.length === fields.length && fields.every((key, at) => key === stored.fields[at])
    return isCurrent ? stored.values : withNewFields(stored, this.#initialValues())
  }

  /** Returns undefined if the state's own row will do, or is refused anyway. */
  #rootRow(records: readonly unknown[], showsKeys: boolean): Row | undefined {
    if (this.extension === undefined) return undefined
    const row = rowOf(this.state, showsKeys)
    return typeof row === 'string' ? undefined : rootRowOf(row, this.extension.unsetFields, records)
  }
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

function encode(state: object, start: Uint8Array, options: TableOptions): Uint8Array {
  return joined([start, ...finish(encodeTable(state, options))])
}
