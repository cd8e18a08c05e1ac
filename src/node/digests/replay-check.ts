// Checks that replaying the log gives the answer on which a majority has agreed before the restart. It needs no peer, so
// it catches a release that changes the effect of a command even on a lone node, or when all members restart together.
import { isPromise } from '../../base/values.js'
import type { NodeRuntime } from '../runtime/runtime.js'
import { answerOf } from './answers.js'
import type { Divergence } from './divergence.js'
import { conflictingKeys } from './divergence-rules.js'
import type { StateSummaries, Summary } from './state-summary.js'
import type { StoredAnswer } from './stored-answer.js'

interface ReplayCheckContext {
  readonly summaries: StateSummaries
  readonly storedAnswer: StoredAnswer
  /** Called with the part of the stored answer that the replay has reproduced. */
  onPassed(kept: StoredAnswer): void
  onFailed(divergence: Divergence): void
}

export class ReplayCheck {
  /** Resolves when the check has ended, or the node has stopped. */
  readonly ended: Promise<void>
  readonly #runtime: NodeRuntime
  readonly #context: ReplayCheckContext
  #end: (() => void) | null = null

  constructor(runtime: NodeRuntime, context: ReplayCheckContext) {
    this.#runtime = runtime
    this.#context = context
    this.ended = new Promise((resolve) => {
      this.#end = resolve
    })
  }

  /**
   * Compares the state once it has reached the stored index. Called between two applies; the next apply waits for the
   * promise, unless it is null.
   */
  betweenApplies(): Promise<void> | null {
    const { appliedIndex } = this.#runtime
    const { summaries, storedAnswer } = this.#context
    if (appliedIndex !== storedAnswer.index) return null
    const summary = summaries.summarize({ keys: new Set(storedAnswer.hashes.map(([key]) => key)) })
    if (!isPromise(summary)) {
      this.#compare(summary)
      return null
    }
    void summary.then((settled) => this.#compare(settled))
    return this.ended
  }

  close(): void {
    this.#end?.()
    this.#end = null
  }

  #compare(summary: Summary): void {
    if (this.#end === null) return
    this.close()
    const { summaries, storedAnswer } = this.#context
    const { storeId, index, term } = storedAnswer
    const { hashes: own, digestKey } = answerOf(summary)
    const keys = conflictingKeys(own, storedAnswer)
    if (keys.length === 0) {
      this.#context.onPassed({ storeId, index, term, hashes: storedAnswer.hashes.filter(([key]) => own.has(key)) })
      return
    }
    const names = keys.filter((key) => key !== digestKey).map((key) => summaries.names.get(key) ?? '…')
    const fields = names.length > 0 && { fields: [...new Set(names)] }
    this.#context.onFailed({ index, agreedIndex: 0, groups: [[this.#runtime.options.id]], ...fields })
  }
}
