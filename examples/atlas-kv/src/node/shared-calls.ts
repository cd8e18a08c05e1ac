// Combines the requests that many clients start in the same event loop turn into one call (see shared-turns.ts). The
// library would batch the underlying work anyway, but the overhead of a separate call exceeds the cost of the command
// itself.
import type { SharedTurns } from './shared-turns.js'

interface SharedCallsOptions<Request, Answer> {
  readonly turns: SharedTurns
  /** Resolves to one response per request, in order. If it rejects, all of the requests reject. */
  readonly call: (requests: readonly Request[]) => Promise<readonly (Answer | Promise<Answer>)[]>
}

interface Asked<Request, Answer> {
  readonly request: Request
  readonly resolve: (answer: Answer | Promise<Answer>) => void
  readonly reject: (error: unknown) => void
}

export class SharedCalls<Request, Answer> {
  readonly #options: SharedCallsOptions<Request, Answer>
  /** Queued requests, in arrival order. The first `#begunCount` of them go into the next call. */
  #queue: Asked<Request, Answer>[] = []
  #begunCount = 0

  constructor(options: SharedCallsOptions<Request, Answer>) {
    this.#options = options
  }

  enqueue(request: Request): Promise<Answer> {
    return new Promise((resolve, reject) => {
      this.#queue.push({ request, resolve, reject })
      this.#options.turns.begin(this.#onBegun)
    })
  }

  /** Defers the call to a microtask, so that requests released at the same moment are included. */
  readonly #onBegun = (): void => {
    this.#begunCount += 1
    if (this.#begunCount === 1) queueMicrotask(() => void this.#call())
  }

  async #call(): Promise<void> {
    const { turns, call } = this.#options
    const begun = this.#queue.splice(0, this.#begunCount)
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
