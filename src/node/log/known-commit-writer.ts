// Persists a commit index that this node knows of but whose entries it lacks, so that after a restart it still refuses
// to vote for a shorter log (H131). The marker is written only when an election is near or the node stops, and is
// deleted once the log has those entries. No other operation waits for the write.
import { textOf } from '../../base/errors.js'
import { storeError, systemCodeOf } from '../failures/failures.js'
import { KNOWN_COMMIT_MARKER, type KnownCommit, knownCommitOf, reaches } from '../failures/markers.js'
import type { LogRuntime } from '../runtime/runtime.js'

const FULL_DISK_CODES: readonly (string | null)[] = ['ENOSPC', 'EDQUOT']
/** Delay before retrying a marker write that failed on a full disk, in election timeouts. */
const RETRY_TIMEOUTS = 10

export class KnownCommitWriter {
  readonly #runtime: LogRuntime
  /** The commit index that the marker will hold once the writes in progress are done. */
  #recorded: KnownCommit | null
  #writing: Promise<void> = Promise.resolve()
  /** Number of unfinished marker writes: at most one regular write, plus the final write when the node stops. */
  #writeCount = 0
  /** When to retry a marker write that failed on a full disk; null if the last write didn't fail that way. */
  #retryAt: number | null = null

  constructor(runtime: LogRuntime) {
    this.#runtime = runtime
    this.#recorded = knownCommitOf(runtime.state)
  }

  /**
   * Writes the marker with the known commit index if the leader is silent and the log lacks committed entries. Deletes
   * the marker once those entries are durable. Called after each pass of the driver's loop.
   */
  renew(): void {
    const { state, settings } = this.#runtime
    if (this.#writeCount > 0 || (this.#retryAt !== null && state.now < this.#retryAt)) return
    // Write the marker well before this node's election timeout, because another node may start an election sooner.
    const isLeaderSilent =
      state.leaderId === null || state.now - state.leaderContactAt >= settings.electionTimeoutMs / 2
    if (isLeaderSilent) this.record()
    if (this.#recorded !== null && reaches(state, state.persistedIndex, this.#recorded)) this.#write(null)
  }

  /** Persists the highest known commit index if the log doesn't reach it. Also called when the node stops. */
  record(): void {
    const { state } = this.#runtime
    const known = knownCommitOf(state)
    if (known === null || reaches(state, state.log.lastIndex, known)) return
    const isSame = known.index === this.#recorded?.index && known.term === this.#recorded.term
    if (!isSame || this.#retryAt !== null) this.#write(known)
  }

  /** Resolves when no write is in progress. Never rejects. */
  async idle(): Promise<void> {
    await this.#writing
  }

  #write(known: KnownCommit | null): void {
    const { markers } = this.#runtime.options.logStore
    if (markers === undefined) return
    this.#recorded = known
    this.#retryAt = null
    this.#writeCount += 1
    this.#writing = this.#writing
      .then(() => markers.write(KNOWN_COMMIT_MARKER, known === null ? null : `${JSON.stringify(known)}\n`))
      .catch((error: unknown) => this.#onFailed(error))
      .then(() => {
        this.#writeCount -= 1
      })
  }

  #onFailed(error: unknown): void {
    const { options, state, settings, isClosed } = this.#runtime
    const failure = storeError(error)
    // Don't stop the node on a full disk: it would lose the commit index that it knows in memory, and the coming
    // election would have one voter fewer.
    if (!isClosed && !FULL_DISK_CODES.includes(systemCodeOf(failure))) return this.#runtime.fail(failure)
    this.#retryAt = state.now + RETRY_TIMEOUTS * settings.electionTimeoutMs
    options.logger.error({ node: options.id, reason: textOf(error) }, 'Known commit index not recorded')
  }
}
