// Tracks calls that an `apply` makes on its own node before its first `await`. A call that `apply` doesn't await
// completes later, like any other. An awaited call deadlocks: a command, for example, can only be applied after the
// entry that is waiting for it. The two cases can't be distinguished, so both are rejected when the apply takes too
// long.
import type { LogIndex } from '../../core/types.js'
import type { EndReason } from '../rules/node-rules.js'
import type { NodeRuntime } from '../runtime/runtime.js'

interface ReentrantCall {
  readonly isSettled: boolean
  end(reason: EndReason, cause: unknown): void
}

export class ReentrantCalls {
  readonly #runtime: NodeRuntime
  readonly #calls = new Set<ReentrantCall>()
  /** Index of the entry whose `apply` made the calls. */
  #index: LogIndex = 0
  #isOpen = false

  constructor(runtime: NodeRuntime) {
    this.#runtime = runtime
  }

  /** Called just before the entry at `index` is applied. */
  enter(index: LogIndex): void {
    if (this.#calls.size > 0) this.#calls.clear()
    this.#index = index
    this.#isOpen = true
  }

  /** Called when `apply` has returned or thrown. */
  leave(): void {
    this.#isOpen = false
  }

  /** Records a new call if it was made from inside `apply`. */
  record(call: ReentrantCall): void {
    if (this.#isOpen) this.#calls.add(call)
  }

  /** Whether the apply that made this call is still in progress. */
  has(call: ReentrantCall): boolean {
    return this.#calls.has(call) && this.#runtime.appliedIndex < this.#index
  }

  /**
   * Rejects the pending calls that the running `apply` made on its own node. Called when that `apply` takes too long,
   * since it may be deadlocked on them.
   */
  endAll(): void {
    for (const call of [...this.#calls]) if (!call.isSettled && this.has(call)) call.end('innerCall', undefined)
  }
}
