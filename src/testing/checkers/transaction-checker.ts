// Attaches the checks of transactions to each node of a simulated cluster. It changes nothing but the clock and the
// random numbers that a transaction gets.
import type { NodeId } from '../../core/types.js'
import type { ProcessGate } from '../world/process-gate.js'
import { checkRuns, type RunWatcher } from '../states/checked-runs.js'
import { type Layer, layersOf } from '../states/transactions.js'
import { CallLog } from './call-log.js'
import type { Check } from './checks.js'
import type { Invariants } from './invariants.js'
import { SerialRuns } from './serial-runs.js'

/** One node, from its start to its crash. */
interface CheckedNode extends Pick<RunWatcher, 'machine' | 'sources'> {
  readonly id: NodeId
  readonly gate: ProcessGate
}

export class TransactionChecker {
  readonly #invariants: Invariants
  /** By the path of the part. */
  readonly #logs = new Map<string, CallLog>()

  constructor(invariants: Invariants) {
    this.#invariants = invariants
  }

  get hasTransactions(): boolean {
    return this.#logs.size > 0
  }

  logOf({ path }: Layer): CallLog {
    return this.#logs.getOrInsertComputed(path.join('/'), () => new CallLog(this.#invariants))
  }

  /** Call it before the node starts. */
  attach(node: CheckedNode): void {
    for (const layer of layersOf(node.machine)) this.#attachLayer(layer, node)
  }

  /** Call it at the end of the run. */
  checkRejections(): void {
    for (const log of this.#logs.values()) log.checkRejections()
  }

  #attachLayer(layer: Layer, { id, gate, machine, sources }: CheckedNode): void {
    const { replicated } = layer
    const log = this.logOf(layer)
    const runs = new SerialRuns()
    const fail = (check: Check, problem: string): void => this.#invariants.fail(check, `${id}: ${problem}`)
    checkRuns(layer, {
      machine,
      sources,
      onRun: (name, draft) => runs.onRun(replicated.record.term, name, draft),
      onMistake: (problem) => fail('transaction-mistake', problem),
    })
    const applyCalls = replicated.applyCalls.bind(replicated)
    replicated.applyCalls = (batch, context) => {
      // A process that crashed during this event continues until its end, but no client or peer can see that.
      if (gate.isDead) return applyCalls(batch, context)
      log.applies(batch, context)
      const stale = runs.findStale(batch, replicated.state, (caller, number) => log.hasKey(caller, number))
      if (stale !== null) {
        const problem = `${stale} in entry ${context.index} didn't run on the state that the calls before it left`
        fail('linearizability', `the history is not linearizable: ${problem}`)
      }
      const fits = applyCalls(batch, context)
      if (!fits) fail('same-states', `the effects in entry ${context.index} don't fit its state, so the states differ`)
      return fits
    }
  }
}
