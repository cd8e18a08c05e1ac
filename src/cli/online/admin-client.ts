// Makes one request to an admin handler. It dials only the given endpoint: no proxy, and no redirect.
import { once } from 'node:events'
import { type IncomingMessage, request as httpRequest } from 'node:http'
import { request as httpsRequest } from 'node:https'
import { GRACE_MS, NODE_HEADER } from '../../admin/protocol.js'
import { textOf } from '../../base/errors.js'
import { isFields } from '../../base/values.js'
import { attempt } from '../../base/thrown.js'
import { CommandError } from '../command.js'
import { agentFor } from './agent.js'
import { inCommandTerms } from './command-terms.js'
import type { Connection } from './connection.js'

/** Far more than any status needs. */
const MAX_JSON_BYTES = 16 * 1024 * 1024
/** Lets the kernel notice a connection that broke during a long call. */
const KEEP_ALIVE_MS = 10_000

/** What to do about a failed connection, by its code. */
const ADVICE: readonly (readonly [RegExp, string])[] = [
  [/ECONNREFUSED/, ': check that the node runs, and serves adminHandler there'],
  [/ALTNAME/, ': use a host name that the certificate lists'],
  [/SELF_SIGNED|UNABLE_TO/, ": give --tls-ca the certificate of the endpoint's authority"],
  [/EPROTO|^HPE_|ECONNRESET/, ": check the node's log, that this is its admin port, and whether it expects HTTPS"],
]

export interface AdminRequest {
  readonly endpoint: string
  readonly route: string
  /** The fields of a call, and the id of the node that must make it. Absent for `status`. */
  readonly call?: { readonly node: string; readonly fields: object }
}

/** A request failed. */
export class EndpointError extends CommandError {
  /** The code of the node's RaftError, if it answered with one. */
  readonly code: unknown

  constructor(message: string, code?: unknown) {
    super(message)
    this.code = code
  }
}

/** One request, which ends if the endpoint stays silent for the connection's `timeoutMs`. */
export class Exchange {
  /** Whether the response has begun. */
  isAnswered = false
  readonly #connection: Connection
  readonly #request: AdminRequest
  readonly #silence = new AbortController()
  readonly #signal: AbortSignal | undefined
  readonly #timer: NodeJS.Timeout
  /** Whether the reader is busy with a chunk, which is no silence of the endpoint. */
  #isHeld = false

  constructor(connection: Connection, request: AdminRequest, signal: AbortSignal | undefined) {
    this.#connection = connection
    this.#request = request
    this.#signal = signal
    // A call's deadline is the handler's to report, with the reason.
    const graceMs = request.call === undefined ? 0 : 2 * GRACE_MS
    // The socket keeps the process alive, and a request that is never sent must not.
    this.#timer = setTimeout(() => this.#onTimeout(), connection.timeoutMs + graceMs).unref()
  }

  /** Restarts the timeout. */
  extend(): void {
    this.#timer.refresh()
  }

  /** Resolves with the parsed body; undefined if it isn't JSON. @throws EndpointError */
  json(): Promise<unknown> {
    return jsonOf(this.chunks())
  }

  /** Sends the request, and yields the body of a successful response. @throws EndpointError */
  async *chunks(): AsyncGenerator<Uint8Array> {
    const { endpoint, route, call } = this.#request
    const { token, ca, timeoutMs } = this.#connection
    const isHttps = endpoint.startsWith('https:')
    const request = (isHttps ? httpsRequest : httpRequest)(`${endpoint}/${route}`, {
      method: call ? 'POST' : 'GET',
      headers: {
        Authorization: `Bearer ${token}`,
        ...(call && { 'Content-Type': 'application/json', [NODE_HEADER]: call.node }),
      },
      agent: agentFor(isHttps, this.#silence.signal),
      // NODE_TLS_REJECT_UNAUTHORIZED would turn the check of certificates off.
      rejectUnauthorized: true,
      ca,
      signal: this.#silence.signal,
    })
    const interrupt = (): void => this.#silence.abort()
    this.#signal?.addEventListener('abort', interrupt)
    try {
      this.#signal?.throwIfAborted()
      request.setSocketKeepAlive(true, KEEP_ALIVE_MS)
      request.end(call && JSON.stringify({ ...call.fields, timeoutMs }))
      const [response] = (await once(request, 'response')) as [IncomingMessage]
      this.isAnswered = true
      await checkResponse(response, route)
      for await (const chunk of response as AsyncIterable<Uint8Array>) {
        this.#isHeld = true
        yield chunk
        this.#isHeld = false
      }
    } catch (error) {
      throw this.#failure(error)
    } finally {
      clearTimeout(this.#timer)
      this.#signal?.removeEventListener('abort', interrupt)
      // Destroying it emits an error, which has no other listener by now.
      request.on('error', interrupt).destroy()
    }
  }

  #onTimeout(): void {
    if (this.#isHeld) this.extend()
    else this.#silence.abort()
  }

  #failure(error: unknown): EndpointError {
    const { endpoint, route, call } = this.#request
    const { token, timeoutMs } = this.#connection
    const { code } = error as { readonly code?: unknown }
    let problem = textOf(error).trim() || String(code)
    if (!(error instanceof EndpointError)) {
      const [, advice = ''] = ADVICE.find(([pattern]) => pattern.test(String(code))) ?? []
      if (this.#silence.signal.aborted) problem = `no answer for ${timeoutMs} ms`
      else if ((this.isAnswered || call) && code === 'ECONNRESET') {
        // A call follows a status from the same endpoint, so its port and scheme are right.
        problem = "the connection broke before the answer was complete: see the node's log"
      } else problem += advice
      if (call && route !== 'backup') problem += ". The call may have taken effect: see 'helios-raft status'"
    }
    // A server that isn't ours may echo the request.
    return new EndpointError(`${endpoint}: ${problem}`.replaceAll(token, '[token]'), code)
  }
}

async function checkResponse(response: IncomingMessage, route: string): Promise<void> {
  const { statusCode, headers } = response
  if (headers[NODE_HEADER] === undefined) {
    let hint = headers.location === undefined ? 'check its port and path' : 'redirects are not followed'
    if (Number(statusCode) >= 500) hint = "if it is a proxy, check the node, and the proxy's timeout"
    // Not an EndpointError, because only the node can tell whether a call took effect.
    throw new Error(`HTTP ${statusCode}, from something other than adminHandler: ${hint}`)
  }
  if (statusCode === 200) return
  const body = await jsonOf(response)
  const { code, message, outcome } = Object(isFields(body) && body['error']) as Partial<Record<string, string>>
  const fate = outcome === 'unknown' && route !== 'backup' ? '; it may still take effect' : ''
  throw new EndpointError(`${inCommandTerms(String(message))} (${code ?? `HTTP ${statusCode}`}${fate})`, code)
}

async function jsonOf(body: AsyncIterable<Uint8Array>): Promise<unknown> {
  const chunks: Uint8Array[] = []
  let sizeBytes = 0
  for await (const chunk of body) {
    sizeBytes += chunk.length
    if (sizeBytes > MAX_JSON_BYTES) return undefined
    chunks.push(chunk)
  }
  return attempt((): unknown => JSON.parse(Buffer.concat(chunks).toString()))
}
