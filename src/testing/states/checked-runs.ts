// Watches the transactions that a leader runs. Each gets a simulated clock and seeded randomness, and is checked for the
// mistakes that no input can excuse. An ordinary throw is no mistake.
import { isDeepStrictEqual } from 'node:util'
import { textOf } from '../../base/errors.js'
import { ORIGIN, type Subtree } from '../../node/application/machine-tree.js'
import { finish } from '../../node/application/steps.js'
import { encodeTable } from '../../state-machines/state-table.js'
import type { Draft } from '../../transactions/effects/draft.js'
import { transactionErrorOf } from '../../transactions/transaction-error.js'
import { isMisuse } from '../../transactions/values/misuse.js'
import { decodeValue } from '../../transactions/values/value-text.js'
import { print } from './difference.js'
import { withSimulatedSources } from './impurity-detector.js'
import type { SimulatedSources } from './simulated-sources.js'
import { type Layer, pathOf } from './transactions.js'

export interface RunWatcher {
  /** The whole state machine, because a transaction might change another part. */
  readonly machine: object
  sources(): SimulatedSources
  /** Called before each run, with the draft that the transaction reads. */
  onRun?(name: string, draft: Draft): void
  onMistake(problem: string): void
}

const OUTSIDE_CHANGE =
  "changed the state through a reference from outside, so only the leader has the change: reach the state only through the transaction's first parameter"

/**
 * Intercepts the runs of a layer's transactions. The sources must be patched while one runs (`withPatchedSources`).
 * @returns a function that ends this
 */
export function checkRuns(layer: Layer, watcher: RunWatcher): () => void {
  const { table } = layer
  const run = table.run.bind(table)
  table.run = (draft, name, input, limitMs) => {
    watcher.onRun?.(name, draft)
    const before = encodedStatesOf(watcher.machine)
    const watched = new WatchedDraft(draft, watcher.sources())
    const result = run(watched as unknown as Draft, name, input, limitMs)
    const report = (problem: string): void => {
      watcher.onMistake(`${pathOf({ layer, name })}(${print(decodeValue(input))}) ${problem}`)
    }
    if (result.kind === 'threw' && !watched.hasOwnError) {
      report(`can never succeed: ${textOf(transactionErrorOf(JSON.parse(result.value)))}`)
    } else if (!isDeepStrictEqual(before, encodedStatesOf(watcher.machine))) report(OUTSIDE_CHANGE)
    return result.kind === 'threw' ? { ...result, value: withoutStack(result.value) } : result
  }
  return () => void Reflect.deleteProperty(table, 'run')
}

class WatchedDraft implements Pick<Draft, 'run'> {
  /** Whether the transaction threw for a reason of its own, unlike the library's refusal of what it did. */
  hasOwnError = false
  readonly #draft: Draft
  readonly #sources: SimulatedSources

  constructor(draft: Draft, sources: SimulatedSources) {
    this.#draft = draft
    this.#sources = sources
  }

  run(transaction: (state: never, input: never) => unknown, input: unknown): ReturnType<Draft['run']> {
    return this.#draft.run((state, given) => {
      try {
        return withSimulatedSources(this.#sources, () => transaction(state, given))
      } catch (error) {
        this.hasOwnError = !isMisuse(error)
        throw error
      }
    }, input)
  }
}

/** An error's stack names files, so the log and its size would depend on where the test runs. */
function withoutStack(errorText: string): string {
  return JSON.stringify((JSON.parse(errorText) as unknown[]).with(2, null))
}

/** Returns the bytes of each plain state in a state machine; null for one that can't be encoded. */
function encodedStatesOf(machine: Subtree['given']): readonly unknown[] {
  const { state, parts = [] } = machine[ORIGIN] ?? {}
  if (state === undefined) return [...parts].flatMap(([, { given }]) => encodedStatesOf(given))
  try {
    return [Buffer.concat(finish(encodeTable(state)))]
  } catch {
    return [null]
  }
}
