// Calls that an `apply` on this node made before its first `await`. A call that it doesn't await finishes later, like any other. A call
// that it awaits can never finish: a command, for example, is only applied after the entry that is waiting for it. The two cases can't be
// told apart, so both are ended when the apply takes too long.
import type { LogEntry, LogIndex } from '../../core/types.js'
import type { EndReason } from '../rules/node-rules.js'
import type { NodeRuntime } from '../runtime/runtime.js'

interface InnerCall {
  readonly isSettled: boolean
  end(reason: EndReason, cause: unknown): void
}

export class ReentrantCalls {
  readonly #runtime: NodeRuntime
  readonly #calls = new Set<InnerCall>()
  /** The entry whose apply made them. */
  #index: LogIndex = 0
  #isOpen = false

  constructor(runtime: NodeRuntime) {
    this.#runtime = runtime
  }

  /** Applies the entry to the state machine, and notes the calls that it makes. */
  apply(entry: LogEntry): unknown {
    if (this.#calls.size > 0) this.#calls.clear()
    this.#index = entry.index
    this.#isOpen = true
    try {
      return this.#runtime.options.stateMachine.applyEntry(entry)
    } finally {
      this.#isOpen = false
    }
  }

  /** A call was made. */
  note(call: InnerCall): void {
    if (this.#isOpen) this.#calls.add(call)
  }

  /** Whether the apply that made this call is still in progress. */
  has(call: InnerCall): boolean {
    return this.#calls.has(call) && this.#runtime.appliedIndex < this.#index
  }

  /** The apply is taking too long. */
  endAll(): void {
    for (const call of [...this.#calls]) if (!call.isSettled && this.has(call)) call.end('innerCall', undefined)
  }
}
