// Sends admin requests to one node over HTTP, and turns error responses into one-line messages. Responses are
// validated, because something else may be listening at the address.
import type { IncomingMessage } from 'node:http'
import type { SigningKey } from '../access/access.js'
import { signingKeyOf } from '../access/signing-key.js'
import type { Login } from '../config/login-options.js'
import { PASSWORD_FILE_FLAG } from '../config/password-options.js'
import { StartError } from '../config/usage-error.js'
import type { Address } from '../config/values.js'
import { formatAddress } from '../config/values.js'
import { jsonIn, NodeClient, UnsignedResponseError } from '../net/node-client.js'
import { isPlainServer, isTlsOnly, type Target, tlsReason, type Trust } from '../net/outbound.js'
import { PROTECTED_MODE } from '../net/protected-mode.js'
import { reasonOf } from '../node/start-error.js'
import { requestOverResp, NODES_REQUEST, type RaftRequest, STATUS_REQUEST } from '../resp/signed-requests.js'
import { credentialsOf } from './credentials.js'

/** Timeout for status requests. A node responds immediately, or after querying its leader for up to a second. */
export const STATUS_TIMEOUT_MS = 5_000
/** Timeout for all other requests. Long, because adding a member waits for it to catch up. */
const CHANGE_TIMEOUT_MS = 150_000

/** The fields of `GET /admin/nodes` that are used here. */
export interface NodesResponse {
  readonly leader: string | null
  readonly term: number
  readonly commitIndex: number
  /** Id of the node that produced this view. */
  readonly seenBy: string
  readonly isJoint: boolean
  readonly nodes: readonly MemberRow[]
}

export interface MemberRow {
  readonly id: string
  readonly address: string
  readonly suffrage: string
  readonly change: string | null
  readonly isLeader: boolean
  readonly http: string | null
  readonly resp: string | null
  readonly replication: string | null
  readonly lag: number | null
  readonly lastContactMs: number | null
  /** Missing in a member list that was read over RESP. */
  readonly roundTripMs?: number | null
}

/** Problem text for a node that doesn't respond at all. */
export const NO_RESPONSE = 'does not answer'
const LOOPBACK_ONLY = 'is in protected mode (it needs a password, or --protected-mode=false)'

/** The node to contact, and the credentials to use. */
interface AdminClientOptions {
  readonly node: Address
  readonly login?: Login | undefined
}

/** A member's response, or a description of the failure, such as 'does not answer'. */
type ProbeResult = { readonly answer: unknown } | { readonly problem: string }

type RespProbeResult = { readonly text: string } | { readonly problem: string }

export interface AdminRequest {
  readonly method: string
  readonly path: string
  readonly body?: object | undefined
  /** Aborts the wait. The requested operation may still complete. */
  readonly signal?: AbortSignal | undefined
}

export class AdminClient {
  readonly #client: NodeClient
  readonly #trust: Trust | null
  readonly #key: SigningKey | null
  readonly node: Address
  /** `host:port`, for messages. */
  readonly address: string

  private constructor({ node }: AdminClientOptions, trust: Trust | null, key: SigningKey | null) {
    this.#client = new NodeClient({ trust: () => trust, key: async () => key })
    this.#trust = trust
    this.#key = key
    this.node = node.host === '' ? { ...node, host: '127.0.0.1' } : node
    this.address = formatAddress(this.node)
  }

  /** Reads the password and CA files, and creates a client. Rejects with StartError. */
  static async open(options: AdminClientOptions): Promise<AdminClient> {
    const { user, password, trust } = await credentialsOf(options.login)
    const key = password === null ? null : await signingKeyOf(password)
    const identity = { name: user, right: 'admin' as const }
    return new AdminClient(options, trust, key === null ? null : { identity, key })
  }

  /**
   * Returns the parsed JSON response, or null if it is not JSON. Rejects with a StartError that contains the node's
   * error, or with the signal's reason if aborted.
   */
  async ask(request: AdminRequest): Promise<unknown> {
    const { signal, method, path } = request
    // Key reads get the long timeout: a value may be large, and the node may wait for a leader before it reports an
    // error.
    const limitMs = method === 'GET' && path.startsWith('/admin/') ? STATUS_TIMEOUT_MS : CHANGE_TIMEOUT_MS
    const timeout = AbortSignal.timeout(limitMs)
    const own = { ...request, signal: signal === undefined ? timeout : AbortSignal.any([signal, timeout]) }
    const { status, text } = await this.#client
      .ask({ address: this.node, id: null }, own)
      .catch((error: unknown) => (error === timeout.reason ? this.#giveUp(method, limitMs) : this.#fail(error, signal)))
    if (status >= 200 && status < 300) return jsonIn(text)
    throw this.refusal(status, text)
  }

  /** Queries another member directly. Returns its response, or a problem phrased to follow the member's name. */
  async glance(member: Target, path: string, timeoutMs: number): Promise<ProbeResult> {
    const request = { method: 'GET', path, signal: AbortSignal.timeout(timeoutMs) }
    try {
      const { status, text } = await this.#client.ask(member, request)
      const answer = status === 200 ? jsonIn(text) : null
      if (answer !== null) return { answer }
      if (status === 401) return { problem: 'refuses the password: give all nodes the same ones' }
      if (status === 403 && text.includes(PROTECTED_MODE)) return { problem: LOOPBACK_ONLY }
      return { problem: isTlsOnly(text) ? 'takes TLS only' : `answers with HTTP ${status}` }
    } catch (error) {
      return { problem: describeFailure(error) }
    }
  }

  /** Like `glance`, but over RESP for a member without HTTP. Returns the fields of RAFT STATUS. */
  async glanceOverResp(member: Target, timeoutMs: number): Promise<ReadonlyMap<string, string> | string> {
    const reply = await this.#overResp(member, STATUS_REQUEST, timeoutMs)
    if ('problem' in reply) return reply.problem
    const lines = reply.text.split('\r\n')
    return new Map(lines.map((line) => [line.slice(0, line.indexOf(':')), line.slice(line.indexOf(':') + 1)]))
  }

  /** Returns the output of RAFT NODES. */
  membersOverResp(member: Target, timeoutMs: number): Promise<RespProbeResult> {
    return this.#overResp(member, NODES_REQUEST, timeoutMs)
  }

  async #overResp(member: Target, question: RaftRequest, timeoutMs: number): Promise<RespProbeResult> {
    const key = this.#key
    // The RESP port may be plaintext even if HTTP has TLS. Signed requests are safe to send there too.
    const trust = this.#trust === null || key === null ? this.#trust : { ...this.#trust, takesPlain: true }
    try {
      return { text: await requestOverResp(member, question, { trust, key, signal: AbortSignal.timeout(timeoutMs) }) }
    } catch (error) {
      return { problem: this.#respProblem(error) }
    }
  }

  #respProblem(error: unknown): string {
    const refusal = error instanceof Error ? error.message : ''
    if (isTlsOnly(refusal)) return 'takes TLS only'
    if (refusal.startsWith('DENIED ')) return LOOPBACK_ONLY
    if (/^(NOAUTH|WRONGPASS) /.test(refusal)) return 'refuses the password: give all nodes the same ones'
    return /^[A-Z]+ /.test(refusal) ? `has no HTTP port, and replied over RESP: ${refusal}` : describeFailure(error)
  }

  /** Streams a response that is too large to buffer. Rejects like `ask`, or with the error from `use`. */
  stream<T>(path: string, signal: AbortSignal, use: (response: IncomingMessage) => Promise<T>): Promise<T> {
    return this.#client.stream({ address: this.node, id: null }, { method: 'GET', path, signal }, use)
  }

  /** Builds the error for an unsuccessful response. */
  refusal(status: number, text: string): StartError {
    const { error } = (jsonIn(text) ?? {}) as {
      readonly error?: { readonly message?: unknown; readonly outcome?: unknown }
    }
    if (isTlsOnly(text)) {
      return new StartError(`${this.address} takes TLS only: add --tls-ca FILE, the authority of its certificate`)
    }
    if (typeof error?.message !== 'string') {
      return new StartError(
        `what answers at ${this.address} is not an Atlas KV node (HTTP ${status}): name the HTTP port of a node with --addr`,
      )
    }
    if (status === 401 && this.#key === null) {
      return new StartError(
        `${this.address} needs a password: add ${PASSWORD_FILE_FLAG} FILE, or set ATLAS_REQUIREPASS`,
      )
    }
    if (error.outcome === 'unknown') {
      return new StartError(`the outcome is unknown: ${error.message} (check the result with atlasctl members list)`)
    }
    return new StartError(`${this.address} refused: ${error.message}`)
  }

  #giveUp(method: string, limitMs: number): never {
    const advice =
      method === 'GET'
        ? 'name another node with --addr'
        : 'the request may still take effect: see atlasctl members list'
    throw new StartError(`no answer from ${this.address} within ${limitMs / 1_000} seconds; ${advice}`)
  }

  #fail(error: unknown, signal: AbortSignal | undefined): never {
    signal?.throwIfAborted()
    if (error instanceof UnsignedResponseError) throw new StartError(`${this.address} is not trusted: ${error.message}`)
    const reason = tlsReason(error) ?? reasonOf(error)
    throw new StartError(`no answer from ${this.address}: ${reason}; name another node with --addr`, { cause: error })
  }
}

/** Describes why a member gave no usable response. */
function describeFailure(error: unknown): string {
  if (isPlainServer(error)) return 'does not use TLS'
  const reason = error instanceof UnsignedResponseError ? error.message : tlsReason(error)
  return reason === null ? NO_RESPONSE : `is not trusted: ${reason}`
}
