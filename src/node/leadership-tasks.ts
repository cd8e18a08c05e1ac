// Tasks that the application runs while this node leads. A task begins when the first entry of the term is applied here. A signal tells it
// when the leadership is over, and it never runs for two leaderships at once. Another leader may already be active before the task is
// notified (H38), so its proposals carry the term.
import type { NodeId, Term } from '../core/types.js'
import { RaftError } from '../errors.js'
import type { Logger } from '../interfaces/logger.js'
import { microtask } from '../timers.js'
import type { LeadershipTask } from './api/running.js'
import { reportError } from './platform/fallback-logger.js'

/** Maximum number of tasks per node. */
const MAX_LEADERSHIP_TASKS = 1_024

interface Registered {
  readonly task: LeadershipTask
  /** The term in which it last began; 0 for none. */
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

  /** Returns a function that ends the task: its signal aborts, and it never begins again. @throws RaftError RAFT_OVERLOADED */
  add(task: LeadershipTask): () => void {
    if (this.#registered.size >= MAX_LEADERSHIP_TASKS) {
      throw new RaftError(
        'RAFT_OVERLOADED',
        `this node has ${MAX_LEADERSHIP_TASKS} leadership tasks already: end some of them`,
      )
    }
    const registered: Registered = { task, term: 0, abort: null, isOver: false }
    this.#registered.add(registered)
    // Later, so that the caller has the function that ends the task before it begins.
    microtask(() => this.#beginOrAbort(registered))
    return () => {
      registered.isOver = true
      this.#registered.delete(registered)
      registered.abort?.abort(new RaftError('RAFT_ABORTED', 'the task was ended'))
    }
  }

  /** Called when the leadership may have changed. `term` is as in `#term`. */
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
    // Meanwhile this node may have begun to lead in another term.
    this.#beginOrAbort(registered)
  }
}
