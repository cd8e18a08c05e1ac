// Combines the requests that many clients start in the same turn into one call (see shared-turns.ts). The library would share the
// underlying work anyway, but a separate call costs a client more than its command does.
import type { SharedTurns } from './shared-turns.js'

interface SharedCallsOptions<Request, Answer> {
  readonly turns: SharedTurns
  /** Answers in order. When it rejects, all requests do. */
  readonly call: (requests: readonly Request[]) => Promise<readonly (Answer | Promise<Answer>)[]>
}

interface Asked<Request, Answer> {
  readonly request: Request
  readonly resolve: (answer: Answer | Promise<Answer>) => void
  readonly reject: (error: unknown) => void
}

export class SharedCalls<Request, Answer> {
  readonly #options: SharedCallsOptions<Request, Answer>
  /** In their order. Those that begin are the first of them. */
  #asked: Asked<Request, Answer>[] = []
  #begunCount = 0

  constructor(options: SharedCallsOptions<Request, Answer>) {
    this.#options = options
  }

  ask(request: Request): Promise<Answer> {
    return new Promise((resolve, reject) => {
      this.#asked.push({ request, resolve, reject })
      this.#options.turns.begin(this.#onBegun)
    })
  }

  /** Others may begin in the same moment, so the call waits for its end. */
  readonly #onBegun = (): void => {
    this.#begunCount += 1
    if (this.#begunCount === 1) queueMicrotask(() => void this.#call())
  }

  async #call(): Promise<void> {
    const { turns, call } = this.#options
    const begun = this.#asked.splice(0, this.#begunCount)
    this.#begunCount = 0
    try {
      const answers = await call(begun.map(({ request }) => request))
      for (const [i, { resolve, reject }] of begun.entries()) {
        const answer = answers[i]
        if (answer === undefined) reject(new Error('a request came back without its answer'))
        else resolve(answer)
      }
    } catch (error) {
      for (const { reject } of begun) reject(error)
    }
    turns.end(begun.length)
  }
}
