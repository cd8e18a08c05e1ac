// Answers one request: checks its token, finds its route, and runs the call until it ends, its deadline passes or its
// caller leaves.
import type { IncomingMessage, ServerResponse } from 'node:http'
import { finished } from 'node:stream'
import { RaftError, textOf } from '../base/errors.js'
import { unlessAborted } from '../base/abort-watch.js'
import { LogThrottle } from '../node/platform/logger.js'
import { systemClock } from '../node/platform/system-clock.js'
import { BackupStream } from './backup-stream.js'
import { RequestError, responseTo } from './http-errors.js'
import { type AdminStatus, GRACE_MS, NODE_HEADER } from './protocol.js'
import { parseBody, readBody } from './request-body.js'
import { type Call, ROUTES, type Target } from './routes.js'
import { isAuthorized } from './tokens.js'

const ROUTE_NAMES: readonly string[] = ['status', 'backup', ...Object.keys(ROUTES)]

export class AdminHandler {
  readonly #target: Target
  readonly #tokens: () => readonly string[]
  readonly #backup = new BackupStream()
  readonly #throttle = new LogThrottle(systemClock)
  #refusedCount = 0

  /** @param tokens - returns the tokens that are valid now */
  constructor(target: Target, tokens: () => readonly string[]) {
    this.#target = target
    this.#tokens = tokens
  }

  /**
   * Never rejects, because an unhandled rejection would crash a server that doesn't await it.
   * @param parsed - the body, if a body parser has read it
   */
  async handle(request: IncomingMessage, response: ServerResponse, parsed: unknown): Promise<void> {
    try {
      response.setHeader(NODE_HEADER, this.#target.node.id)
      response.setHeader('Cache-Control', 'no-store')
      this.#authenticate(request, response)
      const route = this.#routeOf(request, response)
      send(response, route === 'status' ? this.#status() : await this.#call(route, request, response, parsed))
    } catch (thrown) {
      // Once a backup has begun, only a broken connection shows that it is incomplete.
      if (response.headersSent) return void response.destroy()
      const { status, error } = responseTo(thrown)
      response.statusCode = status
      if (status === 408) response.setHeader('Connection', 'close')
      send(response, { error })
    }
  }

  #authenticate(request: IncomingMessage, response: ServerResponse): void {
    let reason = 'the token is missing or wrong'
    try {
      if (isAuthorized(request.headers.authorization, this.#tokens())) return
    } catch (error) {
      // Refuse every token while the file is invalid: it may have been emptied to revoke one.
      reason = textOf(error)
    }
    this.#refusedCount += 1
    const fields = { caller: request.socket.remoteAddress, reason, count: this.#refusedCount }
    if (this.#throttle.allows(reason)) this.#target.access.warn(fields, 'Admin request refused')
    response.setHeader('WWW-Authenticate', 'Bearer')
    throw new RequestError(
      401,
      "the token is missing or wrong, or the node can't use its token file: its log says which",
    )
  }

  /** Matches the end of the path, so that the handler works under any prefix. */
  #routeOf({ url = '', method, headers }: IncomingMessage, response: ServerResponse): string {
    const path = url.replace(/\/?(\?.*)?$/, '')
    const route = ROUTE_NAMES.find((name) => path.endsWith(`/${name}`))
    if (route === undefined) throw new RequestError(404, `no such route: use ${ROUTE_NAMES.join(', ')}`)
    const allowed = route === 'status' ? 'GET' : 'POST'
    if (method !== allowed) {
      response.setHeader('Allow', allowed)
      throw new RequestError(405, `use ${allowed} for ${route}`)
    }
    const { id } = this.#target.node
    if ((headers[NODE_HEADER] ?? id) === id) return route
    throw new RequestError(
      421,
      `the call reached '${id}', not its member: give each member's own endpoint, not a load balancer's`,
    )
  }

  #status(): AdminStatus {
    const { node, cluster } = this.#target
    return { ...node.status(), ...(cluster && { excluded: cluster.health().excluded ?? [] }) }
  }

  /** Resolves with the body of the response; with nothing if it has sent a backup. */
  async #call(route: string, request: IncomingMessage, response: ServerResponse, parsed: unknown): Promise<unknown> {
    const { node, access } = this.#target
    const caller = request.socket.remoteAddress
    const { timeoutMs, ...fields } = parseBody(await readBody(request, parsed), ROUTES[route]?.fields ?? [])
    const abort = new AbortController()
    const { signal } = abort
    finished(response, () => abort.abort(new Error('the caller has left')))
    let explainStall = (): string | null => null
    const deadline = setTimeout(() => {
      const advice = explainStall() ?? node.status().explanation ?? 'Try a longer timeout.'
      const problem = `${route} made no progress for ${timeoutMs} ms. ${advice}`
      abort.abort(new RaftError('RAFT_TIMEOUT', problem, { outcome: 'unknown' }))
    }, timeoutMs + GRACE_MS)
    const call: Call = {
      ...this.#target,
      fields,
      options: { signal, timeoutMs },
      onProgress: () => deadline.refresh(),
      onStall: (explain) => (explainStall = explain),
    }
    access.warn({ caller, route, body: JSON.stringify(fields) }, 'Admin call')
    try {
      // Also ends a call that waits for a hung disk, which no signal interrupts.
      return await unlessAborted<unknown>(ROUTES[route]?.run(call) ?? this.#backup.send(call, response), signal)
    } catch (thrown) {
      const error: unknown = signal.reason ?? thrown
      access.warn({ caller, route, reason: textOf(error) }, 'Admin call failed')
      throw error
    } finally {
      clearTimeout(deadline)
    }
  }
}

function send(response: ServerResponse, body: unknown): void {
  if (!response.headersSent) response.setHeader('Content-Type', 'application/json')
  response.end(JSON.stringify(body))
}
