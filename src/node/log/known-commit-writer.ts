// Records a commit index that this node knows of but hasn't reached, so that after a restart it still votes for no log
// that ends earlier (H131). It is written only when an election is near or the node stops, and deleted once the log has
// those entries. No other operation waits for it.
import { storeError } from '../rules/failures.js'
import { KNOWN_COMMIT_MARKER, type KnownCommit, knownCommitOf, reaches } from '../rules/markers.js'
import type { LogRuntime } from '../runtime/runtime.js'

export class KnownCommitWriter {
  readonly #runtime: LogRuntime
  /** What the marker holds once the writes in progress are done. */
  #recorded: KnownCommit | null
  #writing: Promise<void> = Promise.resolve()
  /** Number of unfinished writes: at most one, and the final one. */
  #writeCount = 0

  constructor(runtime: LogRuntime) {
    this.#runtime = runtime
    this.#recorded = knownCommitOf(runtime.state)
  }

  /** Writes or deletes the marker if that is due. Called at the end of each turn. */
  renew(): void {
    if (this.#writeCount > 0) return
    const { state, settings } = this.#runtime
    // Don't wait for this node's own election timeout, because another node's may end sooner.
    const isLeaderSilent =
      state.leaderId === null || state.now - state.leaderContactAt >= settings.electionTimeoutMs / 2
    if (isLeaderSilent) this.record()
    if (this.#recorded !== null && reaches(state, state.persistedIndex, this.#recorded)) this.#write(null)
  }

  /** Writes the marker if the log lacks committed entries. Also called when the node stops. */
  record(): void {
    const { state } = this.#runtime
    const known = knownCommitOf(state)
    if (known === null || reaches(state, state.log.lastIndex, known)) return
    if (known.index !== this.#recorded?.index || known.term !== this.#recorded.term) this.#write(known)
  }

  /** Resolves when no write is in progress. Never rejects. */
  async idle(): Promise<void> {
    await this.#writing
  }

  #write(known: KnownCommit | null): void {
    const { markers } = this.#runtime.options.logStore
    if (markers === undefined) return
    this.#recorded = known
    this.#writeCount += 1
    this.#writing = this.#writing
      .then(() => markers.write(KNOWN_COMMIT_MARKER, known === null ? null : `${JSON.stringify(known)}\n`))
      .catch((error: unknown) => this.#onFailed(error))
      .then(() => {
        this.#writeCount -= 1
      })
  }

  #onFailed(error: unknown): void {
    const { id, logger } = this.#runtime.options
    const failure = storeError(error)
    if (this.#runtime.isClosed) logger.error({ node: id, reason: failure.message }, 'Known commit index not recorded')
    else this.#runtime.fail(failure)
  }
}
