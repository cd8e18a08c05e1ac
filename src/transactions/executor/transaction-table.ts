// The application's transactions, and which of them is running.
import { processWide } from '../../base/process-wide.js'
import type { Draft } from '../effects/draft.js'
import type { Transactions } from '../types.js'
import { asMisuse } from '../values/misuse.js'
import { decodeValue } from '../values/value-text.js'
import { createTimeLimit, TIMED_OUT, type TimeLimit } from './time-limit.js'

export type RunResult = ReturnType<Draft['run']> | { readonly kind: 'timedOut' }

/** The transaction that is running in this process, of any state machine. */
const current = processWide('running-transaction', () => ({ name: null as string | null }))

/** @throws TypeError inside a transaction, whose call could run more than once, and couldn't be awaited */
export function refuseNestedCall(name: string): void {
  if (current.name === null) return
  throw asMisuse(new TypeError(`${current.name} called ${name} through the state machine: call its function instead`))
}

export class TransactionTable {
  readonly names: readonly string[]
  /** The transaction of this table that is running; null if there is none. */
  running: string | null = null
  /** Bound to the table, so that one can call another through `this`. */
  readonly #byName: ReadonlyMap<string, Transactions<never>[string]>
  /** Created on first use. */
  #timeLimit: TimeLimit | null | undefined

  constructor(given: Transactions<never>) {
    this.#byName = new Map(Object.entries(given).map(([name, transaction]) => [name, transaction.bind(given)]))
    this.names = [...this.#byName.keys()]
  }

  has(name: string): boolean {
    return this.#byName.has(name)
  }

  /** False if it declares only the state. A wrapper with rest parameters declares nothing, and passes the input on. */
  takesInput(name: string): boolean {
    return this.#byName.get(name)?.length !== 1
  }

  /**
   * Runs a transaction that the table has, without changing the draft.
   * @param input - encoded, because each run needs objects of its own
   * @param limitMs - null for no limit
   */
  run(draft: Draft, name: string, input: string, limitMs: number | null): RunResult {
    const transaction = this.#byName.get(name) as Transactions<never>[string]
    this.running = name
    current.name = name
    try {
      const value = decodeValue(input)
      return limitMs === null ? draft.run(transaction, value) : this.#runWithin(limitMs, draft, transaction, value)
    } finally {
      this.running = null
      current.name = null
    }
  }

  #runWithin(limitMs: number, draft: Draft, transaction: Transactions<never>[string], input: unknown): RunResult {
    if (this.#timeLimit === undefined) this.#timeLimit = createTimeLimit()
    const within = this.#timeLimit
    if (within === null) return draft.run(transaction, input)
    let isTimedOut = false
    const result = draft.run((state, given) => {
      const value = within(limitMs, () => transaction(state, given))
      isTimedOut = value === TIMED_OUT
      // Throwing keeps the draft from encoding views that were stopped in the middle of a change.
      if (isTimedOut) throw new Error('timed out')
      return value
    }, input)
    return isTimedOut ? { kind: 'timedOut' } : result
  }
}
