// All states on disk of one node. Opens them, checks that they belong to its log, and commits them together, one round
// at a time. The first failure is final. When to commit is decided in `snapshots/state-commits.ts`.
import type { LogIndex } from '../../core/types.js'
import { RaftError } from '../../base/errors.js'
import type { LogPosition, StateFolders } from '../../interfaces/log-store.js'
import { ignore } from '../../base/promises.js'
import type { DiskRules } from '../rules/disk-rules.js'
import { foreignStateError, lostDiskError, misplacedStateError, StateCorruption } from './disk-errors.js'
import type { DiskOwner, DiskState } from './disk-state.js'
import type { NamedDiskStates } from './find-disks.js'
import type { ProgressLog } from './open-context.js'
import { FormatConsents } from './format-consents.js'
import { OwnCommands } from './own-commands.js'
import type { KeptResult, Receipt } from './receipt.js'

/** The log that the states belong to. */
interface OwningLog {
  /** The log store's id; null for a new store. */
  readonly storeId: string | null
  readonly folders: StateFolders | undefined
}

/** What the node found in its log and snapshot stores at startup. */
interface Found {
  readonly snapshotIndex: LogIndex
  readonly lastIndex: LogIndex
  holds(position: LogPosition): boolean
}

export class DiskStates implements DiskOwner {
  readonly rules: DiskRules
  readonly ownCommands: OwnCommands = new OwnCommands()
  readonly formatConsents: FormatConsents = new FormatConsents()
  /** Id of the log store, which is saved with each commit of a state. Set before the first commit. */
  storeId = ''
  /** The stored commit records (receipts) up to this log index may be deleted. */
  keepAfter: LogIndex = 0
  /** Set before `open` if there is a logger. */
  logProgress: ProgressLog = ignore
  logError: ProgressLog = ignore
  /** The configured disk reserve. Set before `open`. */
  reserveBytes: number | undefined
  /** Returns the current reserve and headroom. Set once the node runs. */
  keptBytes?: () => number
  readonly #named: NamedDiskStates
  readonly #all: readonly DiskState[]
  /** Each state's stored commit records (receipts), kept from `open` until `check` has verified them. */
  readonly #receipts = new Map<string, readonly Receipt[]>()
  #committing: Promise<void> | null = null
  #failure: RaftError | null = null
  #onFailure: (error: RaftError) => void = ignore
  /** The abort signal that identifies the most recent checkpoint. */
  #checkpoint: AbortSignal | null = null
  #isRestoring = false

  constructor(named: NamedDiskStates, rules: DiskRules) {
    this.rules = rules
    this.#named = named
    this.#all = [...named.values()]
  }

  get isUsed(): boolean {
    return this.#all.some((state) => state.isUsed)
  }

  get hasLevelDb(): boolean {
    return this.#all.some((state) => state.hasLevelDb)
  }

  get isDirty(): boolean {
    return this.#all.some(isDirty)
  }

  /** Total size of the session results in all commit records (receipts) found at startup or written since, in bytes. */
  get resultBytes(): number {
    let sum = 0
    for (const state of this.#all) sum += state.resultBytes
    return sum
  }

  /** Total size of what the states have buffered since startup, beyond the commands themselves, in bytes. */
  get bufferedBytes(): number {
    let sum = 0
    for (const state of this.#all) sum += state.bufferedBytes
    return sum
  }

  get isRestoring(): boolean {
    return this.#isRestoring
  }

  /** The round of commits in progress, which never rejects; null if there is none. */
  get committing(): Promise<void> | null {
    return this.#committing
  }

  get failure(): RaftError | null {
    return this.#failure
  }

  /** The highest index that any of the states on disk contains. */
  get index(): LogIndex {
    return this.#all.reduce((most, { index }) => Math.max(most, index), 0)
  }

  get committedIndexes(): readonly { readonly name: string; readonly committedIndex: LogIndex }[] {
    return [...this.#named].map(([name, { committedIndex }]) => ({ name, committedIndex }))
  }

  /**
   * Opens all states. The caller must call `close` even if this rejects.
   * @throws RaftError RAFT_IDENTITY if a state's data belongs to another log, or to a state with another name
   */
  async open({ storeId, folders }: OwningLog): Promise<void> {
    for (const [name, state] of this.#named) {
      const receipts = await state.open(name, await folders?.folderOf(name), this)
      if (!receipts.every((receipt) => this.rules.isOwnReceipt(receipt.storeId, storeId))) {
        throw foreignStateError(name, state.index, storeId !== null)
      }
      const misplaced = receipts.find((receipt) => receipt.name !== name)
      if (misplaced !== undefined) throw misplacedStateError(name, misplaced.name)
      this.#receipts.set(name, receipts)
    }
  }

  /**
   * Checks that each state that was left out of a local snapshot (checkpoint) exists on disk and has reached
   * `checkpointIndex`.
   * @throws RaftError RAFT_VERSION, RAFT_CORRUPTION
   */
  require(names: readonly string[], checkpointIndex: LogIndex): void {
    for (const name of names) if (!this.#named.has(name)) throw lostDiskError(name)
    for (const name of names) {
      const index = this.#named.get(name)?.index ?? 0
      if (index >= checkpointIndex) continue
      const found = index === 0 ? 'is empty' : `ends at index ${index}`
      const cause = 'it was deleted or replaced by an older copy, or its commits are not durable'
      throw new StateCorruption(name, `${found}, but had committed index ${checkpointIndex} (${cause})`)
    }
  }

  /**
   * Checks each state's commits since the snapshot. The log must contain the entries that they cover, and no commit may
   * be missing from the sequence, as happens when a database silently drops a damaged journal record.
   * @throws RaftError RAFT_CORRUPTION
   */
  check({ snapshotIndex, lastIndex, holds }: Found): void {
    for (const [name, receipts] of this.#receipts) {
      let previous: LogIndex | null = null
      for (const receipt of receipts) {
        if (receipt.index <= snapshotIndex || receipt.index === previous) continue
        if (!holds(receipt)) throw new StateCorruption(name, aheadText(receipt, lastIndex))
        const follows = previous === null ? receipt.after <= snapshotIndex : receipt.after === previous
        if (!follows) {
          throw new StateCorruption(name, `has lost the commit of index ${receipt.after}, or its receipt`)
        }
        previous = receipt.index
      }
    }
    this.#receipts.clear()
  }

  /**
   * Returns the result that a session should store for the command that was just applied (see `DiskState.keep`).
   * @throws RaftError RAFT_CORRUPTION
   */
  keep(result: KeptResult): KeptResult {
    return this.#all.reduce((kept, state) => state.keep(kept), result)
  }

  /** Begins to commit the states that have changed. Call it between two applies, with the position of the last one. */
  commitChanges(position: LogPosition): Promise<void> {
    return this.#commit(position, isDirty)
  }

  /**
   * Commits at `position` every state that has ever received a command or a snapshot, even if it hasn't changed since
   * its last commit.
   * @throws RaftError if a commit fails
   */
  async commitAll(position: LogPosition): Promise<void> {
    await this.#commit(position, (state) => state.isDirty || (state.isUsed && state.index < position.index))
    if (this.#failure !== null) throw this.#failure
  }

  /**
   * Marks the snapshot with this abort signal as one that omits every state that has received a command or a snapshot.
   * Returns the names of those states.
   */
  omitFrom(signal: AbortSignal): readonly string[] {
    this.#checkpoint = signal
    return [...this.#named].filter(([, state]) => state.isUsed).map(([name]) => name)
  }

  omitsFrom(signal: AbortSignal, isUsed: boolean): boolean {
    // Before a restore, `combine` snapshots each of its state machines so that it can roll back. States on disk are
    // omitted, because they roll back by not committing.
    return this.#isRestoring || (isUsed && signal === this.#checkpoint)
  }

  /** Runs a restore once the commit in progress has ended. @throws what `restore` throws, or the failure of a commit */
  async restoring(restore: () => Promise<void>): Promise<void> {
    this.#isRestoring = true
    try {
      await this.#committing
      if (this.#failure !== null) throw this.#failure
      await restore()
    } catch (error) {
      // Prefer a state's own corruption error to the error in which `combine` has wrapped it.
      throw this.#failure ?? error
    } finally {
      this.#isRestoring = false
    }
  }

  /** Registers the listener for the first failure, which may have happened already. */
  onFailure(listener: (error: RaftError) => void): void {
    this.#onFailure = listener
    if (this.#failure !== null) listener(this.#failure)
  }

  fail(error: RaftError): void {
    if (this.#failure !== null) return
    this.#failure = error
    this.#onFailure(error)
  }

  /** Waits for the commit in progress, and closes every state even if one fails. @throws the first error */
  async close(): Promise<void> {
    await this.#committing
    const results = await Promise.allSettled(this.#all.map((state) => state.close(this)))
    for (const result of results) if (result.status === 'rejected') throw result.reason
  }

  #commit({ index, term }: LogPosition, isDue: (state: DiskState) => boolean): Promise<void> {
    if (this.#committing !== null) {
      throw new RaftError(
        'RAFT_INVARIANT',
        `a commit of the states on disk began at index ${index} during another commit`,
      )
    }
    if (this.#failure !== null) return Promise.resolve()
    const plan = { index, term, storeId: this.storeId, keepAfter: this.keepAfter }
    // Never retry: a second commit could report success although the failed sync has dropped data (H78).
    const onFailed = (error: RaftError): void => this.fail(error)
    const due = this.#all.filter((state) => isDue(state) && state.isAt(index))
    this.#committing = Promise.all(due.map((state) => state.commit(plan).catch(onFailed))).then(() => {
      this.#committing = null
    })
    return this.#committing
  }
}

function isDirty(state: DiskState): boolean {
  return state.isDirty
}

function aheadText({ index, term }: Receipt, lastIndex: LogIndex): string {
  const log = index > lastIndex ? `ends at index ${lastIndex}` : 'has another entry there'
  return `holds entry ${index} of term ${term}, but the log ${log} (the log was replaced by an older copy, or has lost entries)`
}
