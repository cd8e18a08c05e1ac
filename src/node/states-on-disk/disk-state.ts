// Wraps one state machine that keeps its state on disk. After a restart, that state may be ahead of the log replay, so
// the wrapper skips the commands and the snapshot that the state already contains. The results of skipped commands come
// from the records stored with each commit (receipts). The wrapper never decides when to commit.
import type { LogIndex } from '../../core/types.js'
import { RaftError } from '../../base/errors.js'
import type { LogPosition } from '../../interfaces/log-store.js'
import type { StateDisk } from '../../interfaces/state-disk.js'
import type {
  ApplyContext,
  SnapshotContext,
  SnapshotData,
  SnapshotMeta,
  StateMachine,
} from '../../interfaces/state-machine.js'
import { isBytes, kindOf } from '../../base/values.js'
import { isThenable } from '../../base/promises.js'
import { snapshotChunks } from '../application/snapshot-chunks.js'
import type { DiskRules } from '../rules/disk-rules.js'
import { commitError, damagedError, isCorruption, notOpenError, openError, StateCorruption } from './disk-errors.js'
import type { KeyReader, NodeOpenContext, ProgressLog } from './open-context.js'
import type { FormatConsents } from './format-consents.js'
import type { OwnCommands } from './own-commands.js'
import { decodeReceipt, encodeReceipt, type KeptResult, type Receipt } from './receipt.js'
import { SiblingReads } from './sibling-reads.js'
import { watchAccess } from './watch-access.js'
import { callAddsData, callBeforePropose } from '../application/reserved-names.js'

type Machine = StateMachine<unknown, unknown, SnapshotData>
type Chunks = AsyncIterable<Uint8Array>

const UNRECORDED_READ =
  "A replayed command read another part's state on disk at a later index, because the earlier program didn't record that read. " +
  'If the value has changed since, this node now differs from the others: replace the member. Ignore this if the application ' +
  'read the state outside `node.read` while an async `apply` was replayed'

const UNRECORDABLE_READ =
  "Another part's apply uses this state, which has its own `disk`. After a restart it would see later values, and this node " +
  'would silently differ from the others: put both into one state machine, put the value into the command, or use a LevelState'

const FOREIGN_WRITE =
  "One part's apply changed another part's state. A restart skips the commands that a state on disk already holds, so that change " +
  'would be lost or repeated, and this node would silently differ from the others: propose a command to each part, or merge them'

/** What a state needs from the node that has opened it. */
export interface DiskOwner {
  readonly rules: DiskRules
  /** Whether a state on disk must be left out of a snapshot. The snapshot is identified by its abort signal. */
  omitsFrom(signal: AbortSignal, isUsed: boolean): boolean
  readonly logProgress?: ProgressLog
  readonly logError?: ProgressLog
  readonly reserveBytes?: number | undefined
  keptBytes?(): number
  readonly ownCommands?: OwnCommands
  readonly formatConsents?: FormatConsents
  /** Stops the node with a fatal error. */
  fail(error: RaftError): void
}

/** The metadata that a commit stores along with the state's changes. */
export interface CommitPlan extends LogPosition {
  readonly storeId: string
  readonly keepAfter: LogIndex
}

export class DiskState implements Machine {
  /** A state on disk streams from a read transaction of its database. */
  readonly concurrentSnapshots = true
  readonly digest?: NonNullable<Machine['digest']>
  /** The total that the state has passed to `reportBuffered`. */
  bufferedBytes = 0
  readonly #inner: Machine
  #disk: StateDisk
  #owner: DiskOwner | null = null
  /** The state's name; empty until a node first opens the state. */
  #name = ''
  #index: LogIndex = 0
  #committedIndex: LogIndex = 0
  #isDirty = false
  /** Index of the last command that was addressed to this state, whether or not it was skipped. */
  #addressedAt: LogIndex = 0
  /** The results of session commands, which the next commit will store in its record (receipt). */
  #results: KeptResult[] = []
  /**
   * The results of session commands from the commit records (receipts) found at startup. Each is kept until the log
   * replay has passed its index.
   */
  #storedResults = new Map<LogIndex, KeptResult>()
  /** Total size of the receipts' results and reads at startup, and of the results since, in bytes. */
  #resultBytes = 0
  #reads = new SiblingReads()
  readonly #loggedErrors = new Set<string>()
  /** Whether the state machine passes the reads of other parts through `#read`. */
  #recordsReads = false
  /** Whether another part's `apply` is on the call stack. */
  #isCalledBySibling = false
  /** Ends the watch over a state machine that doesn't record reads; null if there is none. */
  #unwatch: (() => void) | null = null

  constructor(inner: Machine, disk: StateDisk) {
    this.#inner = inner
    this.#disk = disk
    if (inner.digest !== undefined) this.digest = (context) => this.#watched(() => inner.digest?.(context) ?? '')
  }

  get version(): number | undefined {
    return this.#inner.version
  }

  get wantedVersion(): number | undefined {
    return this.#inner.wantedVersion
  }

  /** Total size of the session results and recorded reads in the receipts found at startup and written since, in bytes. */
  get resultBytes(): number {
    return this.#resultBytes + this.#reads.sizeBytes
  }

  /** The log index of the latest commit to disk, even if it is still in progress, or of a snapshot restored since. */
  get index(): LogIndex {
    return this.#index
  }

  /** Index of the last commit that completed. */
  get committedIndex(): LogIndex {
    return this.#committedIndex
  }

  /** Whether the state has changed since the last commit began. */
  get isDirty(): boolean {
    return this.#isDirty
  }

  /**
   * Whether the state has ever received a command or a snapshot. Until it has, it isn't omitted from snapshots, so that
   * older versions of the application can still read them.
   */
  get isUsed(): boolean {
    return this.#index > 0 || this.#isDirty
  }

  /**
   * Whether the state reflects exactly the log up to `index`: it contains no later entry, and none is being applied.
   */
  isAt(index: LogIndex): boolean {
    return this.#index <= index && (!this.#isDirty || this.#addressedAt <= index)
  }

  /** Whether this is a `LevelState`. False in the simulator, which replaces the disk. */
  get hasLevelDb(): boolean {
    return 'hasLevelDb' in this.#disk
  }

  /** Lets the simulator intercept the calls of the state's `disk`. Call it before `open`. */
  wrapDisk(wrap: (disk: StateDisk) => StateDisk): void {
    this.#disk = wrap(this.#disk)
  }

  /**
   * Opens the state as of its last commit, and returns its commit records (receipts), oldest first.
   * @throws RaftError
   */
  async open(name: string, folder: string | undefined, owner: DiskOwner): Promise<readonly Receipt[]> {
    if (this.#owner !== null) {
      const text = `the state '${name}' is open in another node: stop that node first, or give each node its own state machine`
      throw new RaftError('RAFT_LOCKED', text)
    }
    this.#name = name
    this.#owner = owner
    const reportCorruption = (cause: unknown): void => owner.fail(damagedError(name, cause))
    const logProgress: ProgressLog = (fields, message) => owner.logProgress?.({ state: name, ...fields }, message)
    const recordReads = (): KeyReader => {
      this.#recordsReads = true
      return (key, fetch) => this.#read(key, fetch)
    }
    const declareCommands = owner.ownCommands?.declare.bind(owner.ownCommands, name)
    const context: NodeOpenContext = {
      folder,
      reportCorruption,
      logProgress,
      reserveBytes: owner.reserveBytes,
      keptBytes: () => owner.keptBytes?.(),
      declareCommands,
      declareFormat: owner.formatConsents?.declare.bind(owner.formatConsents, name),
      recordReads,
      reportBuffered: (sizeBytes) => void (this.bufferedBytes += sizeBytes),
      reportApply: () => {
        if (this.#reads.applyingIndex !== null) this.#logOnce({ index: this.#reads.applyingIndex }, FOREIGN_WRITE)
      },
    }
    let receipts: readonly Receipt[]
    try {
      receipts = decodeAll(await this.#disk.open(context))
    } catch (error) {
      throw openError(name, error)
    }
    this.#moveTo(receipts.at(-1)?.index ?? 0)
    this.#committedIndex = this.#index
    this.#addressedAt = 0
    this.#storedResults = new Map(receipts.flatMap(({ results }) => results.map((each) => [each.index, each])))
    const reads = receipts.flatMap(({ reads }) => reads ?? [])
    this.#reads = new SiblingReads(receipts)
    const stored = [...[...this.#storedResults.values()].map(({ data }) => data), ...reads]
    this.#resultBytes = stored.reduce((sum, { length }) => sum + length, 0)
    return receipts
  }

  beforePropose(command: unknown, context: { readonly version: number }): unknown {
    // Refuse a command for a state that was never opened, because the entry would stop every node that applies it.
    if (this.#name === '') throw notOpenError()
    // A session can still propose after its node has stopped. Skip `beforePropose` once the state is closed, so that
    // the node reports the call's real outcome.
    return this.#owner === null ? command : callBeforePropose(this.#inner, command, context, 'a state on disk')
  }

  addsData(command: unknown): boolean {
    return callAddsData(this.#inner, command)
  }

  readonly apply = (command: unknown, context: ApplyContext): unknown => {
    const { rules } = this.#requireOwner()
    this.#addressedAt = context.index
    if (rules.holdsCommand(context.index, this.#index)) return undefined
    this.#isDirty = true
    return this.#watched(() => this.#inner.apply(command, context))
  }

  /** Called before another part of a combined state machine applies a command. */
  beginSibling(index: LogIndex): void {
    this.#reads.begin(index)
    if (this.#recordsReads || this.#owner === null) return
    this.#isCalledBySibling = true
    this.#unwatch ??= watchAccess(this.#inner, (member) => {
      if (this.#isCalledBySibling) this.#logOnce({ member }, UNRECORDABLE_READ)
    })
  }

  /** Called when the other part's `apply` has returned a promise. Until it settles, any code may use this state. */
  suspendSibling(): void {
    if (this.#recordsReads) this.#reads.suspend()
    this.#isCalledBySibling = false
  }

  /** Called once the other part has applied its command, or failed to. */
  endSibling(): void {
    this.#reads.end()
    this.#isCalledBySibling = false
  }

  /**
   * Returns the result that a session should store for the command that was just applied. That is `result`, unless the
   * state already contained the command and skipped it; then it is the result that was saved before the restart.
   * @throws RaftError RAFT_CORRUPTION if no commit record (receipt) has the saved result
   */
  keep(result: KeptResult): KeptResult {
    if (this.#addressedAt !== result.index) return result
    const { rules } = this.#requireOwner()
    if (!rules.holdsCommand(result.index, this.#index)) {
      // The receipt stores the result, because a restart skips this command and so can't recompute it.
      this.#results.push(result)
      this.#resultBytes += result.data.length
      return result
    }
    const stored = this.#storedResults.get(result.index)
    if (stored !== undefined) return stored
    const error = new StateCorruption(this.#name, `holds entry ${result.index}, but no receipt has its result`)
    this.#owner?.fail(error)
    throw error
  }

  /**
   * Makes the state durable at `index`, which must be the last applied entry. Calls `disk.commit` synchronously.
   * @throws RaftError
   */
  async commit({ index, term, storeId, keepAfter }: CommitPlan): Promise<void> {
    const receipt = encodeReceipt({
      after: this.#index,
      index,
      term,
      storeId,
      name: this.#name,
      results: this.#results,
      reads: this.#reads.take(index),
    })
    this.#moveTo(index)
    try {
      // Never delete the newest commit record (receipt), because nothing else stores the state's log index.
      await this.#disk.commit({ index, receipt, keepAfter: Math.min(keepAfter, index - 1) })
    } catch (error) {
      throw commitError(this.#name, index, error)
    }
    this.#committedIndex = index
  }

  snapshot(context: SnapshotContext): Chunks | Promise<Chunks> {
    if (this.#requireOwner().omitsFrom(context.signal, this.isUsed)) return noChunks()
    const given = this.#watched(() => this.#inner.snapshot(context))
    return isThenable(given) ? given.then((chunks) => this.#watchedChunks(chunks)) : this.#watchedChunks(given)
  }

  async restore(chunks: Chunks, meta: SnapshotMeta): Promise<void> {
    if (this.#requireOwner().rules.holdsSnapshot(meta.lastIncludedIndex, this.#index)) {
      // Read the snapshot to its end although it is skipped, because damage is only detected there. Otherwise the
      // sessions and other state machines that are restored from it would keep damaged data.
      for await (const _ of chunks);
      return
    }
    // Update the index before restoring, so that a failed restore leaves the state ahead of the applied index. It is
    // then closed instead of being used or committed.
    this.#moveTo(meta.lastIncludedIndex)
    this.#isDirty = true
    await this.#inner.restore(chunks, meta)
  }

  /** Closes the disk if `owner` has opened it or tried to. Uncommitted changes are dropped. */
  async close(owner: DiskOwner): Promise<void> {
    if (this.#owner !== owner) return
    this.#unwatch?.()
    this.#unwatch = null
    try {
      await this.#disk.close()
    } finally {
      this.#owner = null
    }
  }

  #read(key: string, fetch: () => Uint8Array | undefined): Uint8Array | undefined {
    const index = this.#reads.applyingIndex
    if (index === null || this.#owner === null) return fetch()
    if (this.#owner.rules.holdsCommand(index, this.#index)) {
      const recalled = this.#reads.recall(key)
      if (recalled !== null) return recalled.value
      // Don't stop the node: the value may never have changed, and then the program works.
      if (!this.#reads.isOutsideRead) this.#logOnce({ index, stateIndex: this.#index }, UNRECORDED_READ)
      return fetch()
    }
    const value = fetch()
    // A state that has received no command doesn't commit, so single reads would pile up.
    if (this.isUsed) this.#reads.record(key, value)
    else this.#reads.recordEmpty()
    return value
  }

  #logOnce(fields: object, message: string): void {
    if (this.#loggedErrors.has(message)) return
    this.#loggedErrors.add(message)
    this.#owner?.logError?.({ state: this.#name, ...fields }, message)
  }

  #moveTo(index: LogIndex): void {
    this.#index = index
    this.#isDirty = false
    this.#results = []
    this.#storedResults.clear()
  }

  #requireOwner(): DiskOwner {
    if (this.#owner === null) throw notOpenError()
    return this.#owner
  }

  /** Runs a call of the state machine, and stops the node if it finds the state damaged. */
  #watched<T>(call: () => T): T {
    const owner = this.#owner
    const onError = (error: unknown): never => {
      if (isCorruption(error)) owner?.fail(damagedError(this.#name, error))
      throw error
    }
    try {
      const result = call()
      return isThenable(result) ? (Promise.resolve(result).catch(onError) as T) : result
    } catch (error) {
      return onError(error)
    }
  }

  #watchedChunks(snapshot: SnapshotData): Chunks {
    const chunks = snapshotChunks(snapshot)
    // Return an invalid snapshot value unchanged, so that the caller reports it.
    if (typeof (chunks as Partial<Chunks> | undefined)?.[Symbol.asyncIterator] !== 'function') return chunks
    return {
      [Symbol.asyncIterator]: () => {
        const inner = chunks[Symbol.asyncIterator]()
        return {
          next: () => this.#watched(() => inner.next()),
          return: async () => (await inner.return?.()) ?? { done: true, value: undefined },
        }
      },
    }
  }
}

function decodeAll(given: unknown): readonly Receipt[] {
  if (!Array.isArray(given)) throw notReceiptsError(kindOf(given))
  for (const each of given) if (!isBytes(each)) throw notReceiptsError(`an array with ${kindOf(each)}`)
  return (given as Uint8Array[]).map(decodeReceipt).sort((one, other) => one.index - other.index)
}

function notReceiptsError(what: string): RaftError {
  const text = `disk.open returned ${what}: return the stored receipts as an array of Uint8Array, empty for a new state`
  return new RaftError('RAFT_STATE_MACHINE', text)
}

async function* noChunks(): AsyncGenerator<Uint8Array> {}
