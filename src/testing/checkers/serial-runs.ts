// Checks that a leader's transactions ran as if one at a time, in log order: each must have read exactly the state that
// the calls before it left. It compares states and runs nothing again, because a transaction may be impure.
import { createHash } from 'node:crypto'
import type { Term } from '../../core/types.js'
import { applyEffects } from '../../transactions/effects/apply-effects.js'
import { Draft } from '../../transactions/effects/draft.js'
import type { Batch, BatchCalls } from '../../transactions/state/batch-format.js'
import { copyValue } from '../../transactions/values/value-text.js'

/** The runs of one node, from its start to its crash. */
export class SerialRuns {
  /** For each term that the node has led, the name of each transaction that it ran, with a hash of what it could read. */
  readonly #runsOfTerm = new Map<Term, Set<string | null>>()

  onRun(term: Term, name: string, draft: Draft): void {
    this.#runsOfTerm.getOrInsert(term, new Set()).add(runOf(name, draft))
  }

  /**
   * Returns the name of the first transaction in a batch that ran on another state; null if there is none, or if another
   * node ran them.
   * @param state - the state before the batch
   * @param mayBeKept - whether a call has an idempotency key, and so may repeat an outcome without running
   */
  findStale(batch: Batch, state: object, mayBeKept: (caller: string, number: number) => boolean): string | null {
    const runs = this.#runsOfTerm.get(batch.term)
    const copy = runs === undefined || runs.has(null) ? null : copyOf(state)
    if (runs === undefined || copy === null) return null
    const [callers, calls] = JSON.parse(batch.calls) as BatchCalls
    for (const [caller, number, name, , , effects, key] of calls) {
      if (key === undefined && mayBeKept(callers[caller] ?? '', number)) continue
      const run = runOf(name, new Draft(copy))
      if (run !== null && !runs.has(run)) return name
      // The node reports effects that don't fit.
      if (effects !== null && !applyEffects(copy, effects)) return null
    }
    return null
  }
}

/** Returns null if the state is too large to read, or holds a value that only `apply` can use. */
function runOf(name: string, draft: Draft): string | null {
  const read = draft.run((state) => state, undefined)
  return read.kind === 'returned' ? `${name} ${createHash('sha256').update(read.value).digest('base64')}` : null
}

function copyOf(state: object): object | null {
  try {
    return copyValue(state)
  } catch {
    return null
  }
}
