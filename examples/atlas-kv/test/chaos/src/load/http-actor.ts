// An HTTP workload client. Sends conditional and unconditional requests, and retries those with an Idempotency-Key
// until they get a response.
import { randomUUID } from 'node:crypto'
import type { Answer, ChaosInput } from '../checker/operations.js'
import { pickWeighted, type Client, type ClientOptions, ClientState } from './client.js'
import { type HttpResponse, HttpCaller, type HttpRequest } from './http-caller.js'
import type { Round } from './round.js'

/** Total time allowed for retrying a request with an Idempotency-Key. After that, its outcome is unknown. */
const RETRY_TIMEOUT_MS = 20_000
const NOT_APPLIED = [429, 503]
/** Delay between retries. */
const PAUSE_MS = 250

interface LastRead {
  readonly etag: string
  readonly value: string
}

/** An HTTP request, the operation it represents, and how to interpret its response. */
interface Exchange {
  readonly input: ChaosInput
  readonly request: HttpRequest
  /** Converts the response to the operation's output. Returns undefined for an unexpected status. */
  readonly output: (answer: HttpResponse) => string | boolean | null | undefined
}

export class HttpActor implements Client {
  readonly #options: ClientOptions
  readonly #self: ClientState
  #caller: HttpCaller
  /** The value and ETag that this client last read for each key. */
  #seen = new Map<string, LastRead>()
  #round: Round | null = null

  constructor(options: ClientOptions) {
    this.#options = options
    this.#self = new ClientState(options)
    this.#caller = new HttpCaller(this.#self.member, options.login)
  }

  async act(round: Round): Promise<void> {
    if (round !== this.#round) this.#seen = new Map()
    this.#round = round
    if (this.#self.shouldSwitchNode()) this.#switchNode()
    const { random } = this.#self
    const key = random.pick(round.keys.registers)
    const isRepeated = random.chance(0.03)
    const exchange = isRepeated ? this.#put(key, 'absent') : this.#next(key)
    await round.call(this.#self.caller, exchange.input, () =>
      isRepeated ? this.#sendWithRetries(exchange) : this.#once(exchange),
    )
  }

  close(): void {
    this.#caller.close()
  }

  #next(key: string): Exchange {
    return pickWeighted<() => Exchange>(this.#self.random, [
      [5, () => this.#get(key)],
      [2, () => this.#put(key, null)],
      [2, () => this.#put(key, this.#seen.get(key) ?? null)],
      [1, () => this.#put(key, 'absent')],
      [1, () => this.#delete(key)],
    ])()
  }

  #get(key: string): Exchange {
    return {
      input: { op: 'get', key },
      request: { method: 'GET', path: `/kv/${key}` },
      output: ({ status, etag, body }) => {
        if (status === 404) return null
        const { value } = body as { readonly value?: string }
        if (status !== 200 || value === undefined || etag === null) return undefined
        this.#seen.set(key, { etag, value })
        return value
      },
    }
  }

  /**
   * @param only - the precondition: the value that the key must still have, `'absent'` if the key must not exist, or
   * null for none
   */
  #put(key: string, only: LastRead | 'absent' | null): Exchange {
    const value = this.#self.newValue()
    const condition = only === 'absent' ? { 'If-None-Match': '*' } : only === null ? {} : { 'If-Match': only.etag }
    const from = only === null || only === 'absent' ? null : only.value
    return {
      input: only === null ? { op: 'set', key, value } : { op: 'cas', key, from, to: value },
      request: { method: 'PUT', path: `/kv/${key}`, headers: condition, body: { value } },
      output: ({ status }) => (status === 200 || status === 201 ? true : status === 412 ? false : undefined),
    }
  }

  #delete(key: string): Exchange {
    return {
      input: { op: 'del', key },
      request: { method: 'DELETE', path: `/kv/${key}` },
      output: ({ status, body }) => (status === 200 ? (body as { readonly deleted: boolean }).deleted : undefined),
    }
  }

  async #once({ request, output }: Exchange): Promise<Answer> {
    let answer: HttpResponse
    try {
      answer = await this.#caller.send(request)
    } catch (error) {
      this.#switchNode()
      // A refused connection means that no node received the request.
      return { outcome: (error as NodeJS.ErrnoException).code === 'ECONNREFUSED' ? 'rejected' : 'unknown' }
    }
    const known = output(answer)
    if (known !== undefined) return { outcome: 'ok', output: known }
    if (answer.status === 504) return { outcome: 'unknown' }
    if (!NOT_APPLIED.includes(answer.status) && !isFullDisk(answer)) {
      const { method, path } = request
      this.#options.tally.recordUnexpected(
        `${method} ${path} was answered with ${answer.status}: ${JSON.stringify(answer.body)}`,
      )
    }
    return { outcome: 'rejected' }
  }

  /** Retries the request on successive nodes with the same Idempotency-Key until it gets a result or times out. */
  async #sendWithRetries(exchange: Exchange): Promise<Answer> {
    const headers = { ...exchange.request.headers, 'Idempotency-Key': randomUUID() }
    const request = { ...exchange.request, headers }
    const endMs = performance.now() + RETRY_TIMEOUT_MS
    while (performance.now() < endMs) {
      const answer = await this.#once({ ...exchange, request })
      if (answer.outcome === 'ok') return answer
      this.#switchNode()
      await new Promise((resolve) => setTimeout(resolve, PAUSE_MS))
    }
    return { outcome: 'unknown' }
  }

  #switchNode(): void {
    this.#caller.close()
    this.#self.switchNode()
    this.#caller = new HttpCaller(this.#self.member, this.#options.login)
  }
}

/** Full memory has the same status, but no fault explains that. */
function isFullDisk({ status, body }: HttpResponse): boolean {
  return status === 507 && (body as { readonly error?: { readonly code?: string } }).error?.code === 'RAFT_NO_SPACE'
}
