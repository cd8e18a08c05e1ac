// One round of the load: its keys, its history, and the calls that are under way in it.
import { History } from '../judge/history.js'
import type { Answer, ChaosInput } from '../judge/operations.js'
import { keysOf, type RoundKeys } from './keys.js'
import type { Tally } from './tally.js'

/** Who makes a call, and of which node. */
export interface Caller {
  readonly client: number
  readonly node: string
}

export class Round {
  readonly keys: RoundKeys
  readonly history: History
  readonly #tally: Tally
  #underWay = 0
  #whenQuiet: (() => void) | null = null

  constructor(options: { readonly number: number; readonly path: string; readonly tally: Tally }) {
    this.keys = keysOf(options.number)
    this.history = new History(options.path)
    this.#tally = options.tally
  }

  /** What a client does in this round; the round isn't over before it has ended. */
  async during<T>(work: () => Promise<T>): Promise<T> {
    this.#underWay += 1
    try {
      return await work()
    } finally {
      this.#underWay -= 1
      if (this.#underWay === 0) this.#whenQuiet?.()
    }
  }

  /** Makes a call and notes what the client knows of it afterwards. */
  async call<Got extends Answer>({ client, node }: Caller, input: ChaosInput, make: () => Promise<Got>): Promise<Got> {
    const invokedMs = performance.now()
    const answer = await make()
    const isUnknown = answer.outcome === 'unknown'
    const returnedMs = isUnknown ? Number.POSITIVE_INFINITY : performance.now()
    this.history.add({ client, node, input, invokedMs, returnedMs, ...answer })
    this.#tally.count(answer.outcome, input)
    return answer
  }

  /** Once no client begins anything new in it: waits for the last answers, and closes the history. */
  async close(): Promise<void> {
    if (this.#underWay > 0) await new Promise<void>((resolve) => (this.#whenQuiet = resolve))
    await this.history.close()
  }
}
