// The HTTP listener. It disconnects slow and idle clients, limits headers, and lets probes through when all slots are taken.
import type { Server } from 'node:http'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { getRequestListener, type HttpBindings, RequestError } from '@hono/node-server'
import type { Address } from '../config/values.js'
import type { TlsTerminator } from '../net/tls-terminator.js'
import type { HttpAppOptions } from './app-options.js'
import { BACKLOG } from '../node/backlog.js'
import { TurnBudget } from '../node/turn-budget.js'
import { watchClientErrors } from './client-errors.js'
import { createHttpApp } from './http-app.js'
import { ConnectionSlots } from './connection-slots.js'

const HEADERS_TIMEOUT_MS = 10_000
const REQUEST_TIMEOUT_MS = 30_000
/** Longer than a load balancer's usual 60 s, or it would send requests on connections that this server is closing. */
const KEEP_ALIVE_MS = 75_000
/** Socket timeout for a client that stalls mid-request or stops reading its response. */
const STALLED_MS = 10_000
/** Interval between checks for timed-out requests. Node's default of 30 s would double the timeouts. */
const CHECK_MS = 1_000
const TIMEOUTS = {
  headersTimeout: HEADERS_TIMEOUT_MS,
  requestTimeout: REQUEST_TIMEOUT_MS,
  keepAliveTimeout: KEEP_ALIVE_MS,
  connectionsCheckingInterval: CHECK_MS,
}
const MAX_HEADERS = 64
const TOO_MANY_HEADERS = `the request has more than ${MAX_HEADERS} headers, so nothing was done: send fewer`
const CROWDED = 'this server has reached its client limit: try again'
const DOT_SEGMENT = 'the key has a segment . or .., which URLs drop: write its slashes as %2F'
const KEY_ADVICE = 'in a key, write the slashes next to . and .. as %2F, and a backslash as %5C'
const MAX_CONNECTIONS = 1_000
/** Responses up to this size skip the memory check across all connections. */
const SMALL_BYTES = 64 * 1024
/** Maximum time that a large response yields to new connections. */
const MAX_YIELD_MS = 5_000
/** The health probes. */
const PROBES = new Set(['/healthz', '/readyz', '/version'])

export class HttpServer {
  readonly #server: Server
  readonly #address: Address
  readonly #closing = new AbortController()
  /** While set, every HTTP request except the health probes waits for this promise. */
  #hold: Promise<void> | null = null

  /** @param tlsTerminator - terminates TLS in front of the server; null for plaintext */
  constructor(
    options: HttpAppOptions,
    tlsTerminator: TlsTerminator | null = null,
    maxConnections: number = MAX_CONNECTIONS,
  ) {
    this.#address = options.address
    const slots = new ConnectionSlots(maxConnections, options.descriptors)
    const turns = new TurnBudget({ now: () => performance.now() })
    const makeRoom = async (bytes: number): Promise<void> => {
      if (turns.isSpent) await turns.next()
      if (bytes <= SMALL_BYTES) return
      const end = performance.now() + MAX_YIELD_MS
      for (let seen = -1; seen !== slots.acceptedCount && performance.now() < end;) {
        await slots.quiet()
        seen = slots.acceptedCount
        if (turns.isSpent) await turns.next()
      }
      slots.evictToFit(bytes)
    }
    const app = createHttpApp({ ...options, makeRoom, closing: this.#closing.signal })
    const listener = getRequestListener(
      (request, env) => {
        const { socket, rawHeaders, url = '' } = (env as HttpBindings).incoming
        if (rawHeaders.length > 2 * MAX_HEADERS) return refusal(431, 'TOO_MANY_HEADERS', TOO_MANY_HEADERS)
        const { pathname } = new URL(request.url)
        if (hasLostKeySegments(url, pathname)) return refusal(400, 'BAD_REQUEST', DOT_SEGMENT)
        if (PROBES.has(pathname)) return app.fetch(request, env)
        if (!slots.isSpare(socket)) return this.#hold?.then(() => app.fetch(request, env)) ?? app.fetch(request, env)
        options.descriptors?.countRefusal()
        return refusal(503, 'CROWDED', CROWDED)
      },
      // The hostname is for HTTP/1.0 requests without a Host header.
      { hostname: 'localhost', overrideGlobalObjects: false, errorHandler: responseToError },
    )
    this.#server = createServer(TIMEOUTS, (request, response) => void listener(request, response))
    // Node silently drops headers beyond this count, possibly including a condition. Allow one extra to detect the
    // overflow.
    this.#server.maxHeadersCount = MAX_HEADERS + 1
    this.#server.timeout = STALLED_MS
    // Otherwise Node drops the response to a client that half-closes after its request. It has no option for this.
    Object.assign(this.#server, { httpAllowHalfOpen: true })
    slots.watch(this.#server)
    if (options.faults !== undefined) watchClientErrors(this.#server, options.faults)
    tlsTerminator?.guard(this.#server)
    options.descriptors?.reclaimWith(() => slots.closeIdle(options.faults))
    options.descriptors?.guard(this.#server)
  }

  /** Starts listening. Rejects with the system error on failure. */
  listen(): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#server.once('error', reject)
      const { host, port } = this.#address
      this.#server.listen({ port, backlog: BACKLOG, exclusive: true, ...(host === '' ? {} : { host }) }, () => {
        this.#server.off('error', reject)
        this.#server.on('error', () => {
          // Ignore accept errors. The affected client sees the failure.
        })
        resolve()
      })
    })
  }

  /** Delays every HTTP request except the health probes until `opened` has settled. */
  holdRequests(opened: Promise<unknown>): void {
    const release = (): void => {
      this.#hold = null
    }
    this.#hold = opened.then(release, release)
  }

  get port(): number {
    return (this.#server.address() as AddressInfo | null)?.port ?? 0
  }

  /** Stops listening and waits for in-flight requests to finish. Idempotent. */
  close(): Promise<void> {
    this.#closing.abort()
    return new Promise((resolve) => {
      this.#server.close(() => resolve())
      this.#server.closeIdleConnections()
    })
  }

  /** Force-closes the connections that `close` is still waiting for. */
  destroy(): void {
    this.#server.closeAllConnections()
  }
}

/**
 * Returns whether URL normalization dropped `.` or `..` from a key with slashes. A path that normalizes to a key
 * without slashes is served.
 */
function hasLostKeySegments(rawUrl: string, pathname: string): boolean {
  return /^\/kv\/.*\//.test(pathname) && /^[^?]*\/(\.|%2e){1,2}([/?]|$)/i.test(rawUrl)
}

/** The adapter refuses some URLs itself, such as those with an encoded dot segment, and by default gives no reason. */
function responseToError(error: unknown): Response {
  if (!(error instanceof RequestError)) return new Response(null, { status: 500 })
  return refusal(400, 'BAD_REQUEST', `the URL is invalid (${error.message}): ${KEY_ADVICE}`)
}

function refusal(status: 400 | 431 | 503, code: string, message: string): Response {
  const error = { code, message, outcome: 'rejected', leader: null }
  const headers = { Connection: 'close', ...(status === 503 ? { 'Retry-After': '1' } : {}) }
  return Response.json({ error }, { status, headers })
}
