// The reads and writes of one log entry. The writes take effect atomically at the end, so no read sees a partial
// result, and the entry can be run again if a read failed for lack of file descriptors.
import { refuse, show } from '../../base/option-checks.js'
import { ignore } from '../../base/promises.js'
import { buildWide } from '../../base/process-wide.js'
import { isError } from '../../base/values.js'
import { type Range, splitKey } from '../keys.js'
import type { Draft } from './draft.js'
import { bytesOf, readValue } from './extended-values.js'
import type { LevelStore } from './level-store.js'
import { MergedView, type ValueEntry } from './merged-view.js'

/**
 * Maps a store to a function that is notified of each missing `await`. Only the test tools set it. What `execute` left
 * running then neither writes nor throws, because an unhandled rejection would end the test run.
 */
export const missingAwaitListeners: WeakMap<LevelStore, (text: string) => void> = buildWide(
  'missing-await-listeners',
  () => new WeakMap(),
)

/** The stores for which a missing `await` has been reported as a process warning. */
const warnedStores = new WeakSet<LevelStore>()

const AWAIT_ADVICE = 'an `await` is missing. Await each `entries()`, and each function that uses the transaction'

export class Transaction {
  readonly #store: LevelStore
  readonly #draft: Draft
  #failure: { readonly error: unknown } | null = null
  /** The ranges that are being read. */
  readonly #reading = new Set<Range>()
  /** Resolves when the latest range read has ended. Never rejects. */
  #lastRead: Promise<void> | null = null
  #stage: 'active' | 'returned' | 'failed' = 'active'

  constructor(store: LevelStore, draft: Draft) {
    this.#store = store
    this.#draft = draft
  }

  /** Returns a key's value, including this transaction's writes. The caller must not modify the result. */
  get(key: string): Buffer | undefined {
    if (!this.#isActive(key, 'read') && this.#store.opening === null) return undefined
    try {
      const value = readValue(key, this.#draft.catalog, this.#draft.read)
      return value && bytesOf(value)
    } catch (error) {
      return this.#fail(error)
    }
  }

  /**
   * Records a write in the transaction.
   * @param value - null deletes the key
   * @param ttlMs - 0 for no expiry
   */
  set(key: string, value: Buffer | null, ttlMs = 0): void {
    if (!this.#isActive(key, 'wrote to')) return
    try {
      if (value === null || ttlMs === 0) this.#draft.write([key, value])
      else this.#draft.writeExpiring(key, value, ttlMs)
    } catch (error) {
      this.#fail(error)
    }
  }

  /**
   * Reads a range as it is at the call. Reads run one at a time, in call order: otherwise the disk's timing would decide
   * the order of the writes that follow them, and the digest depends on that order.
   */
  entries(range: Range, limit: number): Promise<readonly ValueEntry[]> {
    if (!this.#isActive(range.gte, 'read')) return new Promise(ignore)
    this.#reading.add(range)
    const read = this.#read(range, limit, this.#lastRead)
    this.#lastRead = read.then(ignore, ignore)
    const entries = read
      .catch((error: unknown) => this.#fail(error))
      .finally(() => {
        this.#reading.delete(range)
        return this.#stage !== 'active' && missingAwaitListeners.has(this.#store) ? new Promise(ignore) : undefined
      })
    // Avoid an unhandled rejection if the application throws before it awaits the read.
    entries.catch(ignore)
    return entries
  }

  /**
   * Ends the transaction after its command has returned.
   * @throws the error of a failed read, even if the application caught it. The same read succeeded on the other nodes,
   * so continuing would make the replicas diverge.
   */
  end(): void {
    this.#stage = this.#failure === null ? 'returned' : 'failed'
    if (this.#failure !== null) throw this.#failure.error
    // Don't throw, because the entry is committed: a program that never needed the read could not replay its log.
    const [unread] = this.#reading
    if (unread !== undefined) this.#report(`\`execute\` returned while it was reading ${nameOf(unread.gte)}`)
  }

  /**
   * Ends the transaction after its command has thrown.
   * @throws the error of a failed read, which takes precedence; otherwise the command's error
   */
  abort(error: unknown): never {
    this.#stage = 'failed'
    if (this.#failure !== null) throw this.#failure.error
    const [unread] = this.#reading
    // Using the promise of a read as if it were the entries throws a TypeError.
    if (unread === undefined || !isError(error) || error.name !== 'TypeError') throw error
    const hint = `\`execute\` was still reading ${nameOf(unread.gte)}, so an \`await\` may be missing before \`entries()\``
    throw new TypeError(`${error.message} (${hint})`, { cause: error })
  }

  async #read(range: Range, limit: number, previous: Promise<void> | null): Promise<readonly ValueEntry[]> {
    // Open the view before waiting, so that it shows no write that the command makes in the meantime.
    const view = new MergedView(this.#draft.view(range), this.#draft.catalog)
    try {
      if (previous !== null) await previous
      const pages: (readonly ValueEntry[])[] = []
      for await (const page of view.pages(range, limit)) pages.push(page)
      return pages.flat()
    } finally {
      view.close()
    }
  }

  #fail(error: unknown): never {
    this.#failure ??= { error }
    throw error
  }

  /**
   * Returns whether the transaction is still active.
   * @throws RaftError RAFT_INVALID_OPTION instead of returning false, unless a test tool listens
   */
  #isActive(key: string, action: 'read' | 'wrote to'): boolean {
    if (this.#stage === 'active') return true
    const text = `the transaction has ended, but \`execute\` then ${action} ${nameOf(key)}, which had no effect`
    if (this.#stage === 'returned') this.#report(text)
    return missingAwaitListeners.has(this.#store) ? false : refuse(`${text}: ${AWAIT_ADVICE}`)
  }

  /** Reports a missing `await`. An error isn't enough, because the promise that it rejects has no one waiting for it. */
  #report(problem: string): void {
    const text = `${problem}: ${AWAIT_ADVICE}`
    const listener = missingAwaitListeners.get(this.#store)
    if (listener !== undefined) return listener(text)
    if (!warnedStores.has(this.#store)) process.emitWarning(text, 'HeliosRaftWarning')
    warnedStores.add(this.#store)
  }
}

/** Names the database of a key. The key itself is omitted, because keys are application data. */
function nameOf(key: string): string {
  return `the database ${show(splitKey(key).database)}`
}
