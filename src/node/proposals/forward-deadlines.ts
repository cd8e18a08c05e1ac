// Tells a leader that calls which other nodes have forwarded are timing out in its log. It checks when the next ones
// arrive, which they do under any load that needs a limit, and so it needs no timer.
import { Queue } from '../../base/queue.js'
import type { LogIndex, Term } from '../../core/types.js'
import type { NodeRuntime } from '../runtime/runtime.js'

interface AppendedForward {
  readonly lastIndex: LogIndex
  readonly term: Term
  readonly appendedAt: number
  readonly timeoutMs: number
}

export class ForwardDeadlines {
  readonly #runtime: NodeRuntime
  readonly #onTimeout: (timeoutMs: number) => void
  /** Oldest first. */
  readonly #unapplied = new Queue<AppendedForward>()

  constructor(runtime: NodeRuntime, onTimeout: (timeoutMs: number) => void) {
    this.#runtime = runtime
    this.#onTimeout = onTimeout
  }

  /** Records that this leader has just appended forwarded calls with that timeout. */
  appended(timeoutMs: number): void {
    const { appliedIndex, state } = this.#runtime
    const { currentTerm: term, now } = state
    const unapplied = this.#unapplied
    for (let oldest = unapplied.first; oldest !== undefined; oldest = unapplied.first) {
      if (oldest.term === term && oldest.lastIndex > appliedIndex) {
        if (now - oldest.appendedAt > oldest.timeoutMs) this.#onTimeout(oldest.timeoutMs)
        break
      }
      unapplied.shift()
    }
    unapplied.push({ lastIndex: state.log.lastIndex, term, appendedAt: now, timeoutMs })
  }
}
