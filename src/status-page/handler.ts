// Answers requests with the page, or with what this node says itself. All viewers share one look at the cluster: many of them cost
// little more than one.
import type { Clock } from '../interfaces/clock.js'
import { isError } from '../values.js'
import type { Inquiry } from './inquiry.js'
import { overviewOf } from './overview.js'
import type { PageNode, Recorder } from './recorder.js'
import { documentOf, POLICY } from './view/document.js'
import type { PageQueue } from './view/queues.js'

/** What is read of a request, which node:http, express and others have. */
export interface PageRequest {
  readonly method?: string | undefined
  readonly headers: Readonly<Record<string, string | readonly string[] | undefined>>
}

/** What is called of a response. */
export interface PageResponse {
  statusCode: number
  setHeader(name: string, value: string): unknown
  end(text: string): unknown
}

/** Pages that are asked for within it are the same, ms. */
const FRESH_MS = 500

const HEADERS: Readonly<Record<string, string>> = {
  'Cache-Control': 'no-store',
  'Content-Security-Policy': POLICY,
  'Cross-Origin-Resource-Policy': 'same-origin',
  'Referrer-Policy': 'no-referrer',
  'X-Content-Type-Options': 'nosniff',
  'X-Frame-Options': 'DENY',
  Vary: 'Accept',
}

interface HandlerOptions {
  readonly node: PageNode
  readonly recorder: Recorder
  /** Null when the page can't ask the others. */
  readonly inquiry: Inquiry | null
  readonly clock: Clock
  readonly queues: () => readonly PageQueue[]
}

export class PageHandler {
  readonly #options: HandlerOptions
  #page: Promise<string> | null = null
  #freshUntil = 0

  constructor(options: HandlerOptions) {
    this.#options = options
  }

  /** Never rejects: a server that doesn't wait for it would end with the whole node. */
  async answer(request: PageRequest, response: PageResponse): Promise<void> {
    try {
      await this.#answer(request, response)
    } catch (error) {
      response.statusCode = 500
      response.end(`The page could not be made: ${isError(error) ? error.message : String(error)}\n`)
    }
  }

  async #answer({ method = 'GET', headers }: PageRequest, response: PageResponse): Promise<void> {
    for (const [name, value] of Object.entries(HEADERS)) response.setHeader(name, value)
    if (method !== 'GET' && method !== 'HEAD') {
      response.statusCode = 405
      response.setHeader('Allow', 'GET, HEAD')
      response.end('')
      return
    }
    const wantsJson = prefersJson(String(headers['accept'] ?? ''))
    const text = wantsJson ? JSON.stringify(this.#options.node.status()) : await this.#latest()
    response.statusCode = 200
    response.setHeader('Content-Type', wantsJson ? 'application/json' : 'text/html; charset=utf-8')
    response.end(method === 'HEAD' ? '' : text)
  }

  #latest(): Promise<string> {
    const { clock } = this.#options
    if (this.#page === null || clock.now() >= this.#freshUntil) {
      const page = this.#make()
      // However long it takes, nobody asks the others again meanwhile.
      this.#freshUntil = Number.POSITIVE_INFINITY
      this.#page = page.finally(() => {
        this.#freshUntil = clock.now() + FRESH_MS
      })
    }
    return this.#page
  }

  async #make(): Promise<string> {
    const { node, recorder, inquiry, clock, queues } = this.#options
    const { configuration } = node.status()
    const others = configuration.members.filter(({ id }) => id !== node.id)
    const answers = inquiry === null ? null : await inquiry.ask(others)
    const overview = overviewOf(node.status(), answers)
    const away = overview.members.flatMap(({ member, standing }) => (standing.kind === 'away' ? member.id : []))
    if (overview.leader !== null) recorder.observe(overview.leader, away)
    return documentOf(overview, recorder, { now: clock.now(), wallTime: clock.wallTime(), queues: queues() })
  }
}

/** Only who names JSON, and not HTML before it, is given that. */
function prefersJson(accept: string): boolean {
  const [json, html] = [accept.indexOf('application/json'), accept.indexOf('text/html')]
  return json >= 0 && (html < 0 || json < html)
}
