// Periodically records the commit index in the log store, so that the next start can apply that far without a leader. It records the
// applied index: those entries are committed and durable here, and the state machine is known to handle them. Nothing waits for it.
import type { LogIndex } from '../../core/types.js'
import { isRaftError } from '../../errors.js'
import type { LogPosition } from '../../interfaces/log-store.js'
import { storeError } from '../rules/failures.js'
import type { LogRuntime } from '../runtime/runtime.js'
import type { Applier } from './applier.js'
import type { LogReader } from './log-reader.js'

/** Minimum time between two notes, ms. */
export const COMMIT_NOTE_MS = 1_000

export class CommitIndexWriter {
  readonly #runtime: LogRuntime
  readonly #reader: Pick<LogReader, 'noteCommitted'>
  readonly #applier: Applier
  /** What the stores know to be committed. */
  #notedIndex: LogIndex
  #notBefore = Number.NEGATIVE_INFINITY
  #isUnderWay = false

  constructor(runtime: LogRuntime, reader: Pick<LogReader, 'noteCommitted'>, applier: Applier) {
    this.#runtime = runtime
    this.#reader = reader
    this.#applier = applier
    this.#notedIndex = runtime.state.commitIndex
  }

  /** At the end of each turn. It needs no timer, because even an idle node has a turn for each heartbeat or election timeout. */
  renew(): void {
    const { now } = this.#runtime.state
    if (now < this.#notBefore || this.#isUnderWay || !this.#noteApplied()) return
    this.#notBefore = now + COMMIT_NOTE_MS
  }

  /**
   * The node is stopping, because of `failure` if there is one. After a broken invariant the note is withdrawn: a cluster that has lost more
   * disks than it can tolerate may contradict what this node knew to be committed, and every later start would end in the same way.
   */
  end(failure: unknown): void {
    if (failure === undefined) this.#noteApplied()
    else if (isRaftError(failure, 'RAFT_INVARIANT')) this.#note({ index: 0, term: 0 })
  }

  /** Returns whether there was anything new. */
  #noteApplied(): boolean {
    const { appliedIndex: index, appliedTerm: term } = this.#applier
    if (term === null || index <= this.#notedIndex) return false
    this.#note({ index, term })
    return true
  }

  #note(position: LogPosition): void {
    this.#notedIndex = position.index
    this.#isUnderWay = true
    this.#reader.noteCommitted(position).then(
      () => {
        this.#isUnderWay = false
      },
      (error: unknown) => this.#runtime.fail(storeError(error)),
    )
  }
}
