// Answers a request with the page, or with this node's status as JSON. All viewers share one query of the cluster, so many viewers
// cost little more than one.
import type { Clock } from '../interfaces/clock.js'
import type { ApplicationStatus } from '../node/reporting/application-status.js'
import { isError } from '../base/values.js'
import type { StatusPoller } from './status-poller.js'
import { overviewOf } from './overview.js'
import type { PageNode, Recorder } from './recorder.js'
import { documentOf, POLICY } from './view/document.js'
import type { StatusPageQueue } from './view/queues.js'

/** The part of a request that the page reads. Compatible with node:http and Express requests. */
export interface PageRequest {
  readonly method?: string | undefined
  readonly headers: Readonly<Record<string, string | readonly string[] | undefined>>
}

/** The part of a response that the page uses. */
export interface PageResponse {
  statusCode: number
  setHeader(name: string, value: string): unknown
  end(text: string): unknown
}

/** How long a rendered page is cached and reused, in ms. */
const FRESH_MS = 500
/** Matches JSON or HTML in an Accept header. Captures the type if it is JSON, and its quality if it has one. */
const OFFERED_TYPES = /(?:^|,)\s*(?:(application\/json)|text\/html)(?:[^,]*;\s*q=(\d(?:\.\d*)?))?/gi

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
  /** Polls the other members; null if the page has no `others` option. */
  readonly inquiry: StatusPoller | null
  readonly clock: Clock
  /** Whether the page shows the ids and errors of failed jobs. The JSON, a node's status, has no jobs. */
  readonly details?: boolean
  readonly queues: () => readonly StatusPageQueue[]
  readonly application?: () => ApplicationStatus | undefined
}

export class PageHandler {
  readonly #options: HandlerOptions
  #page: Promise<string> | null = null
  #freshUntil = 0

  constructor(options: HandlerOptions) {
    this.#options = options
  }

  /** Handles a request. Never rejects, because an unhandled rejection would crash a server that doesn't await it. */
  async handle(request: PageRequest, response: PageResponse): Promise<void> {
    try {
      await this.#respond(request, response)
    } catch (error) {
      response.statusCode = 500
      response.end(`The page could not be rendered: ${isError(error) ? error.message : String(error)}\n`)
    }
  }

  async #respond({ method = 'GET', headers }: PageRequest, response: PageResponse): Promise<void> {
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
      // Only one query runs at a time, however long it takes.
      this.#freshUntil = Number.POSITIVE_INFINITY
      this.#page = page.finally(() => {
        this.#freshUntil = clock.now() + FRESH_MS
      })
    }
    return this.#page
  }

  async #make(): Promise<string> {
    const { node, recorder, inquiry, clock, queues, details = false } = this.#options
    const { configuration } = node.status()
    const others = configuration.members.filter(({ id }) => id !== node.id)
    const askedAt = clock.wallTime()
    const answers = inquiry === null ? null : await inquiry.ask(others)
    const application = this.#options.application?.()
    const overview = overviewOf(node.status(), answers, application)
    const { leader, self } = overview
    // Timestamp a remote leader's status with the start of the poll, because an unresponsive member may have delayed
    // the end of the poll.
    if (leader !== null) recorder.observe(leader, leader === self ? clock.wallTime() : askedAt)
    const moment = { now: clock.now(), wallTime: clock.wallTime(), queues: queues(), application, details }
    return documentOf(overview, recorder, moment)
  }
}

/** True if the header lists JSON, and ranks it above HTML: by quality, then by position. */
function prefersJson(accept: string): boolean {
  let isJson = false
  let bestQuality = 0
  for (const [, json, quality = 1] of accept.matchAll(OFFERED_TYPES)) {
    if (Number(quality) <= bestQuality) continue
    bestQuality = Number(quality)
    isJson = json !== undefined
  }
  return isJson
}
