// Opens, commits and closes the states on disk of one state machine instance in testStateMachine, through the wrappers
// that a node uses. It records each commit, and checks the records that a state stores with its commits (receipts)
// whenever the state is opened. It never decides when to commit.
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Databases, LevelOpenContext } from '../../abstract-level/state/database.js'
import type { LogIndex } from '../../core/types.js'
import { isRaftError, textOf } from '../../base/errors.js'
import type { StateOpenContext } from '../../interfaces/state-disk.js'
import type { DiskOwner, DiskState } from '../../node/states-on-disk/disk-state.js'
import type { NamedDiskStates } from '../../node/states-on-disk/find-disks.js'
import type { Receipt } from '../../node/states-on-disk/receipt.js'
import { ignore } from '../../base/promises.js'
import { DISK_RULES, type DiskRules } from '../../node/rules/disk-rules.js'
import { memoryDatabases } from '../disk/memory-level.js'
import { causesOf } from '../../base/values.js'

/** The guide to which failure messages refer the user. */
export const DISK_GUIDE = 'docs/how-to/keep-the-state-on-disk.md'

/**
 * The command result that is stored in each commit's record (receipt). It contains every byte value, so a state that
 * stores receipts as text corrupts it.
 */
const RESULT = Uint8Array.from({ length: 256 }, (_, byte) => byte)

/** Thrown when a state machine's `disk` violates its contract. The message names the fix. */
export class DiskViolation extends Error {}

/** The commits that were requested from one state on disk. */
interface History {
  readonly indexes: LogIndex[]
  /** The highest index up to which any commit has allowed the state to delete its old commit records (receipts). */
  keepAfter: LogIndex
}

/**
 * How many commit records (receipts) a state was allowed to delete, and how many of those it still had when it was last
 * opened.
 */
export interface ExpiredReceipts {
  readonly owner: string
  readonly expiredCount: number
  readonly keptCount: number
}

export class DiskDriver implements DiskOwner {
  #states: NamedDiskStates = new Map()
  expiredReceipts: readonly ExpiredReceipts[] = []
  /** Index of the last command that was skipped because a state on disk already held it. */
  skippedIndex: LogIndex = 0
  readonly rules: DiskRules = {
    ...DISK_RULES,
    holdsCommand: (index, stateIndex) => {
      const isHeld = DISK_RULES.holdsCommand(index, stateIndex)
      if (isHeld) this.skippedIndex = index
      return isHeld
    },
  }
  readonly #root: () => string
  /** The databases of each LevelState. They are in memory, because LevelDB would only test the library, and slowly. */
  readonly #databases = new Map<string, Databases>()
  readonly #histories = new Map<string, History>()
  /** Resolves when the commits in progress have ended. Never rejects. */
  #committing: Promise<unknown> = Promise.resolve()
  #corruption: Error | null = null
  #isRestoring = false

  /** @param root - returns the instance's folder */
  constructor(root: () => string) {
    this.#root = root
  }

  /** Takes over the states on disk of a new state machine object. Call it only while the previous ones are closed. */
  attach(states: NamedDiskStates): void {
    this.#states = states
    for (const [name, state] of states) {
      state.wrapDisk((disk) => ({
        open: (given) => disk.open(given.folder === undefined ? this.#contextOf(name, given) : given),
        commit: (commit) => disk.commit(commit),
        close: () => disk.close(),
      }))
    }
  }

  omitsFrom(): boolean {
    // During a restore, `combine` snapshots its sub-state machines so that it can roll back. Omit the states on disk
    // from that snapshot, because they roll back by not committing.
    return this.#isRestoring
  }

  fail(error: Error): void {
    const text = `the state machine reported corruption ('${reasonOf(error)}'), which stops the node`
    this.#corruption ??= new DiskViolation(`${text}: report only stored data that is damaged`, { cause: error })
  }

  /**
   * Opens each state in the folder that a node would give it, and checks the commit records (receipts) that it returns.
   */
  async open(): Promise<void> {
    const expired: ExpiredReceipts[] = []
    for (const [name, state] of this.#states) {
      const history = this.#historyOf(name)
      const owner = this.#ownerOf(name)
      const receipts = await state.open(name, undefined, this).catch((error: unknown) => {
        throw new DiskViolation(`disk.open${owner} ${openProblemOf(error)}`, { cause: error })
      })
      const problem = receiptProblemOf(receipts, history)
      if (problem !== null) throw new DiskViolation(`disk.open${owner} ${problem}`)
      const countExpired = (indexes: readonly LogIndex[]): number =>
        indexes.filter((at) => at <= history.keepAfter).length
      const keptCount = countExpired(receipts.map(({ index }) => index))
      expired.push({ owner, expiredCount: countExpired(history.indexes), keptCount })
    }
    this.expiredReceipts = expired
    this.skippedIndex = 0
  }

  /** Makes each state's `open` fail by passing a file instead of a folder, and then calls `close`, as a node does. */
  async failToOpen(): Promise<void> {
    const file = join(this.#root(), 'not-a-folder')
    writeFileSync(file, '')
    for (const [name, state] of this.#states) {
      const hasFailed = await state.open(name, file, this).then(
        () => false,
        () => true,
      )
      const advice = 'a node calls it after a failed `open` too, so close only what is open'
      await this.#close(name, state, hasFailed ? advice : undefined)
    }
    // Ignore any reported corruption: a state may rightly treat a file in place of its folder as damage.
    this.#corruption = null
  }

  /**
   * Adds a result for the command at `index` to the next commit's record (receipt), as a node does for a session
   * command.
   */
  keepResult(index: LogIndex): void {
    if (this.skippedIndex === index) return
    for (const state of this.#states.values()) state.keep({ index, type: 'value', data: RESULT })
  }

  /** Commits the states that have changed. Each `disk.commit` is called before this method returns. */
  commit({ index, keepAfter }: { readonly index: LogIndex; readonly keepAfter: LogIndex }): Promise<void> {
    const due = [...this.#states].filter(([, state]) => state.isDirty)
    const commits = due.map(async ([name, state]) => {
      const history = this.#historyOf(name)
      history.indexes.push(index)
      history.keepAfter = Math.max(history.keepAfter, keepAfter)
      try {
        await state.commit({ index, term: 1, storeId: 'testStateMachine', keepAfter: history.keepAfter })
      } catch (error) {
        const text = `disk.commit${this.#ownerOf(name)} threw '${reasonOf(error)}', which stops the node`
        throw new DiskViolation(`${text}: it may fail only if the storage does`, { cause: error })
      }
    })
    this.#committing = Promise.allSettled(commits)
    const all = Promise.all(commits).then(ignore)
    // Avoid an unhandled rejection, because the caller may apply commands before it awaits the commit.
    all.catch(ignore)
    return all
  }

  async restoring(restore: () => Promise<void>): Promise<void> {
    this.#isRestoring = true
    try {
      await restore()
    } finally {
      this.#isRestoring = false
    }
  }

  /** Waits for the commits in progress, and closes every open state even if one fails. */
  async close(): Promise<void> {
    if (this.#states.size === 0) return
    await this.#committing
    const results = await Promise.allSettled([...this.#states].map(([name, state]) => this.#close(name, state)))
    for (const result of results) if (result.status === 'rejected') throw result.reason
    if (this.#corruption !== null) throw this.#corruption
  }

  async #close(
    name: string,
    state: DiskState,
    advice = 'it must drop what is uncommitted, and succeed',
  ): Promise<void> {
    try {
      await state.close(this)
    } catch (error) {
      throw new DiskViolation(`disk.close${this.#ownerOf(name)} threw '${textOf(error)}': ${advice}`, { cause: error })
    }
  }

  /** Creates the folder only if the state asks for it. */
  #contextOf(name: string, given: StateOpenContext): LevelOpenContext {
    const root = this.#root
    const databases = this.#databases.getOrInsertComputed(name, () => memoryDatabases())
    return {
      ...given,
      get folder() {
        const folder = join(root(), 'states', name)
        mkdirSync(folder, { recursive: true })
        return folder
      },
      simulatedDatabases: () => databases,
    }
  }

  #historyOf(name: string): History {
    return this.#histories.getOrInsert(name, { indexes: [], keepAfter: 0 })
  }

  /**
   * Returns the text that follows a method's name in a failure message, such as " of the part 'orders'". Empty for a
   * state machine that isn't combined.
   */
  #ownerOf(name: string): string {
    return this.#states.size === 1 && name === 'main' ? '' : ` of the part '${name}'`
  }
}

function openProblemOf(error: unknown): string {
  const reason = reasonOf(error)
  if (isRaftError(error, 'RAFT_CORRUPTION', 'RAFT_VERSION')) {
    return `found damage or returned a changed receipt ('${reason}'): store each receipt as bytes, and return it unchanged`
  }
  if (isRaftError(error, 'RAFT_STATE_MACHINE')) return `failed: ${reason}`
  return `threw '${reason}': it must open a new folder, and one that was closed before, so release everything in \`close\``
}

/**
 * Returns what is wrong with a state's commit records (receipts), or null. Their checksums are verified already, so
 * only their indexes are checked.
 */
function receiptProblemOf(receipts: readonly Receipt[], { indexes, keepAfter }: History): string | null {
  const found = receipts.map(({ index }) => index)
  const foreign = found.find((index) => !indexes.includes(index))
  if (foreign !== undefined) {
    return `returned a receipt of index ${foreign}, which this instance never committed: keep the state in the given \`folder\`, and share nothing between instances`
  }
  const missing = indexes.findLast((index) => index > keepAfter && !found.includes(index))
  if (missing === undefined) return null
  const lack = `did not return the receipt of index ${missing}`
  if (missing === indexes.at(-1)) {
    return `${lack}, the last commit: \`commit\` must store it with the changes in the given \`folder\`, and \`open\` must return all stored receipts`
  }
  return `${lack}, although \`keepAfter\` was at most ${keepAfter}: store each receipt under its own index, delete only those up to \`keepAfter\` (compare indexes as numbers), and return all others`
}

/** Returns the state machine's own error text, without the advice for operators that the node's wrapper adds. */
function reasonOf(error: unknown): string {
  const { cause = error } = error as { readonly cause?: unknown }
  return causesOf(cause).map(textOf).join(': ') || textOf(cause)
}
