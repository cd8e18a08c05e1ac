// HTTP client for requests to nodes. Uses TLS if the cluster does, and signs requests if the cluster has passwords. If
// a node issues no challenge, because it has no passwords, the request is sent unsigned. A password is never sent.
import { randomBytes } from 'node:crypto'
import { Agent as HttpAgent, type IncomingMessage, request as requestPlain } from 'node:http'
import { Agent as HttpsAgent, request as requestTls } from 'node:https'
import { buffer } from 'node:stream/consumers'
import type { ConnectionOptions } from 'node:tls'
import type { SigningKey } from '../access/access.js'
import { formatAddress, withoutZone } from '../config/values.js'
import { connectTcp, isPlainServer, open, type Target, tlsOptions, type Trust } from './outbound.js'
import { formatProof, isSame, type Proof, signResponse, signRequest } from './signature.js'

/** The `Authorization` scheme for signed requests. */
export const SIGNED = 'Signed'
/** Header of the `/version` response that carries a challenge. */
export const CHALLENGE_HEADER = 'Atlas-Challenge'
/** Header that carries the signature of the response to a signed request. */
export const SIGNATURE_HEADER = 'Atlas-Signature'
/** Size limit for a buffered response. */
const MAX_RESPONSE_BYTES = 4 * 1024 * 1024

export interface NodeRequest {
  readonly method: string
  /** Request path, including the query string. */
  readonly path: string
  /** Sent as JSON. */
  readonly body?: object | undefined
  readonly headers?: Readonly<Record<string, string>> | undefined
  readonly signal: AbortSignal
}

export interface NodeResponse {
  readonly status: number
  /** Raw response body; not validated. */
  readonly text: string
}

interface NodeClientOptions {
  /** Returns the TLS trust settings, or null if the cluster doesn't use TLS. */
  readonly trust: () => Trust | null
  /** Returns the signing key, or null if there is no password. */
  readonly key: () => Promise<SigningKey | null>
}

/** A series of requests to one node over one connection. */
interface NodeConnection {
  readonly target: Target
  readonly trust: Trust | null
  readonly agent: HttpAgent
}

/** Thrown when a response lacks a valid signature. */
export class UnsignedResponseError extends Error {
  constructor() {
    super('the answer is not signed: its sender does not know the password')
  }
}

export class NodeClient {
  readonly #options: NodeClientOptions

  constructor(options: NodeClientOptions = { trust: () => null, key: async () => null }) {
    this.#options = options
  }

  /** Sends a request and buffers the response. Rejects with a system error, the signal's reason, or UnsignedResponseError. */
  async ask(target: Target, request: NodeRequest): Promise<NodeResponse> {
    return this.#exchange(target, request, async ({ response, expected }) => {
      const body = await bodyOf(response)
      const status = response.statusCode ?? 0
      const shown = String(response.headers[SIGNATURE_HEADER.toLowerCase()] ?? '')
      // Error responses may be unsigned, because the node can reject a request before verifying its signature.
      if (expected !== null && status < 400 && !isSame(shown, expected(status, body))) throw new UnsignedResponseError()
      return { status, text: body.toString() }
    })
  }

  /**
   * Sends a request and streams the response, which is unsigned and so protected only by TLS. `use` must consume the
   * response before it resolves.
   */
  stream<T>(target: Target, request: NodeRequest, use: (response: IncomingMessage) => Promise<T>): Promise<T> {
    return this.#exchange(target, request, ({ response }) => use(response))
  }

  async #exchange<T>(
    target: Target,
    request: NodeRequest,
    use: (heard: { response: IncomingMessage; expected: Expected | null }) => Promise<T>,
  ): Promise<T> {
    const trust = this.#options.trust()
    const attempt = async (secured: Trust | null): Promise<T> => {
      const agent = agentFor(secured, target, request.signal)
      const conversation = { target, trust: secured, agent }
      try {
        const signed = await this.#signed(conversation, request)
        return await use({ response: await send(conversation, signed.request), expected: signed.expected })
      } catch (error) {
        throw request.signal.aborted ? request.signal.reason : error
      } finally {
        agent.destroy()
      }
    }
    try {
      return await attempt(trust)
    } catch (error) {
      // Retrying in plaintext is safe: the handshake failed, so no request was sent.
      if (trust?.takesPlain !== true || !isPlainServer(error)) throw error
      return attempt(null)
    }
  }

  async #signed(
    conversation: NodeConnection,
    request: NodeRequest,
  ): Promise<{ readonly request: NodeRequest; readonly expected: Expected | null }> {
    const key = await this.#options.key()
    if (key === null) return { request, expected: null }
    const { method, path, signal } = request
    const versionResponse = await send(conversation, { method: 'GET', path: '/version', signal })
    await bodyOf(versionResponse)
    const challenge = versionResponse.headers[CHALLENGE_HEADER.toLowerCase()]
    if (typeof challenge !== 'string') return { request, expected: null }
    const parts = { method, path, body: Buffer.from(jsonOf(request)) }
    const proof = createProof(key, conversation.target.id, challenge, parts)
    const headers = { ...request.headers, Authorization: `${SIGNED} ${formatProof(proof)}` }
    const expected: Expected = (status, body) => signResponse(key.key, proof.mac, status, body)
    return { request: { ...request, headers }, expected }
  }
}

/** Parses a response body. Returns null if it is not JSON. */
export function jsonIn(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch {
    return null
  }
}

/** Computes the expected signature of a response. */
type Expected = (status: number, body: Uint8Array) => string

/**
 * Signs a request with a fresh nonce.
 * @param to - id of the target node; null if only its address is known
 */
export function createProof(
  { identity, key }: SigningKey,
  to: string | null,
  challenge: string,
  parts: Parameters<typeof signRequest>[1],
): Proof {
  const nonce = randomBytes(16).toString('hex')
  return signRequest(key, parts, { user: identity.name, to: to ?? '', challenge, nonce })
}

/** Creates a single-socket agent, so that the challenge and the request share a connection. */
function agentFor(trust: Trust | null, target: Target, signal: AbortSignal): HttpAgent {
  const options = { keepAlive: true, maxSockets: 1 }
  const agent = trust === null ? new HttpAgent(options) : new HttpsAgent(options)
  // The agent's own sockets could connect to themselves.
  agent.createConnection = (request, done) => {
    // Given a socket that is already connected, Node reports a server that speaks first as a reset, not as a parse error.
    if (trust === null) return connectTcp(target.address).setNoDelay()
    const { servername } = request as ConnectionOptions
    open(target, { ...tlsOptions(trust, target), servername }, signal).then(
      (socket) => done?.(null, socket.setNoDelay()),
      (error: Error) => done?.(error, undefined as never),
    )
    return undefined
  }
  return agent
}

function send({ target, trust, agent }: NodeConnection, request: NodeRequest): Promise<IncomingMessage> {
  const { method, path, headers, signal } = request
  const { host, port } = target.address
  const body = jsonOf(request)
  return new Promise((resolve, reject) => {
    const type = body === '' ? {} : { 'Content-Type': 'application/json' }
    // Node's default Host header would include the IPv6 zone, which is invalid in a URL host.
    const named = { Host: formatAddress({ host: withoutZone(host), port }) }
    const options = { host, port, method, path, agent, signal, headers: { ...named, ...type, ...headers } }
    const call = trust === null ? requestPlain(options, resolve) : requestTls(options, resolve)
    call.on('error', reject)
    call.end(body)
  })
}

function jsonOf({ body }: NodeRequest): string {
  return body === undefined ? '' : JSON.stringify(body)
}

async function bodyOf(response: IncomingMessage): Promise<Buffer> {
  let sizeBytes = 0
  response.on('data', (chunk: Buffer) => {
    sizeBytes += chunk.length
    if (sizeBytes > MAX_RESPONSE_BYTES) {
      response.destroy(new Error(`the answer is larger than ${MAX_RESPONSE_BYTES} bytes`))
    }
  })
  return buffer(response)
}
