// Runs application tasks while this node is the leader. A task starts when the first entry of the term is applied
// locally. Its signal aborts when leadership ends, and runs for two terms never overlap. Another leader may already be
// active before the task is notified (H38), so its proposals carry the term.
import type { NodeId, Term } from '../core/types.js'
import { RaftError } from '../base/errors.js'
import type { Logger } from '../interfaces/logger.js'
import { microtask } from '../base/timers.js'
import type { LeadershipTask } from './api/running.js'
import { reportError } from './platform/fallback-logger.js'

/** Maximum number of tasks per node. */
const MAX_LEADERSHIP_TASKS = 1_024

interface Registered {
  readonly task: LeadershipTask
  /** The term in which the task last started; 0 if it never has. */
  term: Term
  /** Null unless the task is running. */
  abort: AbortController | null
  isOver: boolean
}

export class LeadershipTasks {
  readonly #id: NodeId
  readonly #logger: Logger
  readonly #registered = new Set<Registered>()
  /** The term in which this node leads, once the first entry of that term is applied here; else null. */
  #term: Term | null = null

  constructor(id: NodeId, logger: Logger) {
    this.#id = id
    this.#logger = logger
  }

  /**
   * Registers a task. Returns a function that cancels it: its signal aborts, and it never starts again.
   * @throws RaftError RAFT_OVERLOADED
   */
  add(task: LeadershipTask): () => void {
    if (this.#registered.size >= MAX_LEADERSHIP_TASKS) {
      throw new RaftError(
        'RAFT_OVERLOADED',
        `this node has ${MAX_LEADERSHIP_TASKS} leadership tasks already: end some of them`,
      )
    }
    const registered: Registered = { task, term: 0, abort: null, isOver: false }
    this.#registered.add(registered)
    // Deferred, so that the caller has the cancel function before the task starts.
    microtask(() => this.#beginOrAbort(registered))
    return () => {
      registered.isOver = true
      this.#registered.delete(registered)
      registered.abort?.abort(new RaftError('RAFT_ABORTED', 'the task was ended'))
    }
  }

  /**
   * Starts or aborts tasks when the leadership may have changed. `term` is the term that this node leads, once that
   * term's first entry is applied; otherwise null.
   */
  onLeading(term: Term | null): void {
    if (term === this.#term) return
    this.#term = term
    for (const registered of this.#registered) this.#beginOrAbort(registered)
  }

  #beginOrAbort(registered: Registered): void {
    const { abort, term } = registered
    if (registered.isOver) return
    if (abort !== null && term !== this.#term) {
      abort.abort(new RaftError('RAFT_LEADERSHIP_LOST', `this node does not lead term ${term} any more`))
    } else if (abort === null && this.#term !== null && this.#term !== term) {
      void this.#run(registered, this.#term)
    }
  }

  async #run(registered: Registered, term: Term): Promise<void> {
    const abort = new AbortController()
    registered.abort = abort
    registered.term = term
    try {
      await registered.task({ term, signal: abort.signal })
    } catch (error) {
      // A task that rejects because its signal aborted hasn't failed.
      if (!abort.signal.aborted) {
        reportError(this.#logger, { node: this.#id, term }, 'A leadership task failed', error)
      }
    }
    registered.abort = null
    // This node may have become the leader of a later term in the meantime.
    this.#beginOrAbort(registered)
  }
}
