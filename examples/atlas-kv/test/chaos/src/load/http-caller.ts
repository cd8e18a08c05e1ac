// An HTTP client for one node, with keep-alive connections, authentication and timeouts.
import { Agent, request } from 'node:http'
import { Agent as TlsAgent } from 'node:https'
import { tlsOptions } from '../../../../dist/net/outbound.js'
import type { Login, Member } from '../cluster/member.js'

const RESPONSE_TIMEOUT_MS = 8_000

export interface HttpResponse {
  readonly status: number
  readonly etag: string | null
  readonly body: unknown
}

export interface HttpRequest {
  readonly method: string
  readonly path: string
  readonly headers?: Readonly<Record<string, string>> | undefined
  readonly body?: unknown
  /** @defaultValue 8,000 */
  readonly forMs?: number | undefined
}

export class HttpCaller {
  readonly #member: Member
  readonly #authorization: Readonly<Record<string, string>>
  readonly #agent: Agent

  constructor(member: Member, login: Login | null) {
    this.#member = member
    const { id, host, http: port, trust } = member
    const pool = { keepAlive: true, maxSockets: 4 }
    this.#agent =
      trust === null
        ? new Agent(pool)
        : new TlsAgent({ ...pool, ...tlsOptions(trust, { address: { host, port }, id }) })
    const basic = login && Buffer.from(`${login.name}:${login.password}`).toString('base64')
    this.#authorization = basic === null ? {} : { Authorization: `Basic ${basic}` }
  }

  /** Sends a request. Rejects if no complete response arrives in time. */
  async send({ method, path, headers = {}, body, forMs = RESPONSE_TIMEOUT_MS }: HttpRequest): Promise<HttpResponse> {
    const { host, http: port, trust } = this.#member
    const protocol = trust === null ? 'http:' : 'https:'
    const signal = AbortSignal.timeout(forMs)
    return await new Promise((resolve, reject) => {
      const options = { host, port, method, path, headers: { ...this.#authorization, ...headers }, agent: this.#agent }
      const asked = request({ ...options, protocol, signal }, (response) => {
        const pieces: Buffer[] = []
        response.on('data', (piece: Buffer) => pieces.push(piece))
        response.on('error', reject)
        response.on('end', () => {
          const text = Buffer.concat(pieces).toString()
          const { statusCode: status = 0 } = response
          resolve({ status, etag: response.headers.etag ?? null, body: text === '' ? null : JSON.parse(text) })
        })
      })
      asked.on('error', reject)
      asked.end(body === undefined ? undefined : JSON.stringify(body))
    })
  }

  close(): void {
    this.#agent.destroy()
  }
}
