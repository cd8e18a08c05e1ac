// One round of the workload: its keys, its history and its in-flight calls.
import { History } from '../checker/history.js'
import type { Answer, ChaosInput } from '../checker/operations.js'
import { keysOf, type RoundKeys } from './keys.js'
import type { Tally } from './tally.js'

/** The client that makes a call and the node that receives it. */
export interface Caller {
  readonly client: number
  readonly node: string
}

export class Round {
  readonly keys: RoundKeys
  readonly history: History
  readonly #tally: Tally
  #inFlight = 0
  #onIdle: (() => void) | null = null

  constructor(options: { readonly number: number; readonly path: string; readonly tally: Tally }) {
    this.keys = keysOf(options.number)
    this.history = new History(options.path)
    this.#tally = options.tally
  }

  /** Runs a client action in this round. The round can't close until the action has finished. */
  async during<T>(work: () => Promise<T>): Promise<T> {
    this.#inFlight += 1
    try {
      return await work()
    } finally {
      this.#inFlight -= 1
      if (this.#inFlight === 0) this.#onIdle?.()
    }
  }

  /** Makes a call and records its timing and outcome in the history. */
  async call<Got extends Answer>({ client, node }: Caller, input: ChaosInput, make: () => Promise<Got>): Promise<Got> {
    const invokedMs = performance.now()
    const answer = await make()
    const isUnknown = answer.outcome === 'unknown'
    const returnedMs = isUnknown ? Number.POSITIVE_INFINITY : performance.now()
    this.history.add({ client, node, input, invokedMs, returnedMs, ...answer })
    this.#tally.count(answer.outcome, input)
    return answer
  }

  /**
   * Waits for in-flight actions and closes the history. Call it only once clients have stopped starting actions in this
   * round.
   */
  async close(): Promise<void> {
    if (this.#inFlight > 0) await new Promise<void>((resolve) => (this.#onIdle = resolve))
    await this.history.close()
  }
}
