// Periodically records the commit index in the log store, so that after a restart the node can apply up to it without a
// leader. The value recorded is the applied index: those entries are committed, durable locally, and known to apply
// successfully. No other operation waits for this write. This file also writes the marker for a history conflict, in
// which the leader's log contradicts this node's committed entries.
import type { LogIndex } from '../../core/types.js'
import { isRaftError, type RaftError, textOf } from '../../base/errors.js'
import type { LogPosition } from '../../interfaces/log-store.js'
import { isHistoryConflict, storeError } from '../failures/failures.js'
import { CONFLICT_MARKER } from '../failures/markers.js'
import type { LogRuntime } from '../runtime/runtime.js'
import type { Applier } from './applier.js'
import type { LogReader } from './log-reader.js'

/** Minimum interval between two writes of the commit index, in ms. */
export const COMMIT_INDEX_INTERVAL_MS = 1_000

export class CommitIndexWriter {
  readonly #runtime: LogRuntime
  readonly #reader: Pick<LogReader, 'noteCommitted'>
  readonly #applier: Applier
  /** The commit index last recorded in the stores. */
  #recordedIndex: LogIndex
  #notBefore = Number.NEGATIVE_INFINITY
  #isWriting = false
  #ending: Promise<void> | null = null

  constructor(runtime: LogRuntime, reader: Pick<LogReader, 'noteCommitted'>, applier: Applier) {
    this.#runtime = runtime
    this.#reader = reader
    this.#applier = applier
    this.#recordedIndex = runtime.state.commitIndex
  }

  /**
   * Records the index if a write is due. Called at the end of each turn; no timer is needed, because even an idle node
   * has a turn per heartbeat or election timeout.
   */
  renew(): void {
    const { now } = this.#runtime.state
    if (now < this.#notBefore || this.#isWriting || !this.#recordApplied()) return
    this.#notBefore = now + COMMIT_INDEX_INTERVAL_MS
  }

  /**
   * Records the final commit index when the node stops. This also happens after an invariant violation, because the
   * index keeps a leader from overwriting committed entries after a restart.
   */
  end(failure: unknown): void {
    if (failure === undefined || isRaftError(failure, 'RAFT_INVARIANT')) this.#recordApplied()
    if (isHistoryConflict(failure)) this.#ending = this.#recordConflict(failure)
  }

  /** Resolves once any pending write of the history conflict marker has finished. Never rejects. */
  async idle(): Promise<void> {
    await this.#ending
  }

  /**
   * Writes the history conflict marker, which keeps this node from starting. The stored commit index alone wouldn't
   * stop a leader's snapshot from replacing the log. Then clears the stored commit index, so that an operator only has
   * to delete the marker to let the node rejoin the cluster.
   */
  async #recordConflict(failure: RaftError): Promise<void> {
    const { id, logger, logStore } = this.#runtime.options
    try {
      if (logStore.markers === undefined) throw new Error('the log store has no markers')
      await logStore.markers.write(CONFLICT_MARKER, `${textOf(failure.cause)}\n`)
    } catch (error) {
      const text = 'History conflict not recorded: keep this node off, because a restart may overwrite its log'
      logger.error({ node: id, reason: textOf(error) }, text)
      return
    }
    this.#record({ index: 0, term: 0 })
  }

  /** Records the applied index if it has advanced, and returns whether it had. */
  #recordApplied(): boolean {
    const { appliedIndex: index, appliedTerm: term } = this.#applier
    if (term === null || index <= this.#recordedIndex) return false
    this.#record({ index, term })
    return true
  }

  #record(position: LogPosition): void {
    this.#recordedIndex = position.index
    this.#isWriting = true
    this.#reader.noteCommitted(position).then(
      () => {
        this.#isWriting = false
      },
      (error: unknown) => this.#runtime.fail(storeError(error)),
    )
  }
}
