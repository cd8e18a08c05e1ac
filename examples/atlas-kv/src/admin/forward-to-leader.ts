// Forwards a leader-only request to the leader over HTTP, without retries, and rethrows an error response locally. The
// request uses this node's credentials; the client's are not forwarded.
import { addressOf } from '../config/values.js'
import type { NodeClient } from '../net/node-client.js'
import { tlsReason } from '../net/outbound.js'
import { type ErrorStatus, HttpError } from './http-error.js'

/** Set on a forwarded request, so that it is not forwarded again. */
export const FORWARDED_BY = 'X-Forwarded-By'
/** A live leader responds within an election timeout, so this only bounds the wait for a dead node. */
const TIMEOUT_MS = 30_000
/** Timeout for listing the members. Kept short, so that the user soon gets the local view when the leader is down. */
export const LIST_TIMEOUT_MS = 1_000

interface LeaderRequest {
  readonly client: NodeClient
  /** Id of the leader. */
  readonly id: string
  /** HTTP address of the leader, as `host:port`. */
  readonly http: string
  /** Id of this node. */
  readonly from: string
  readonly path: string
  readonly method: 'GET' | 'POST'
  readonly body?: object
  /** @defaultValue 30000 */
  readonly timeoutMs?: number
}

/**
 * Sends the request and returns the leader's parsed JSON response.
 * @throws HttpError with the leader's error, or 504 if it does not respond
 */
export async function forwardToLeader({
  client,
  id,
  http,
  from,
  path,
  method,
  body,
  timeoutMs = TIMEOUT_MS,
}: LeaderRequest): Promise<unknown> {
  let status: number
  let answer: unknown
  try {
    const target = { address: addressOf(http, 'the address of the leader'), id }
    const signal = AbortSignal.timeout(timeoutMs)
    const response = await client.ask(target, { method, path, body, headers: { [FORWARDED_BY]: from }, signal })
    status = response.status
    answer = JSON.parse(response.text)
  } catch (error) {
    const reason = tlsReason(error)
    // After a TLS failure the request was never sent, so the outcome is known.
    if (reason !== null) throw new HttpError(503, 'RAFT_NOT_LEADER', `cannot contact the leader at ${http}: ${reason}`)
    throw new HttpError(504, 'RAFT_TIMEOUT', `the leader at ${http} did not answer`, 'unknown')
  }
  if (status < 400) return answer
  const { code, message, outcome } = errorOf(answer)
  throw new HttpError(status as ErrorStatus, code, message, outcome)
}

interface LeaderError {
  readonly code: string
  readonly message: string
  readonly outcome: 'rejected' | 'unknown'
}

function errorOf(answer: unknown): LeaderError {
  const { error } = (answer ?? {}) as { readonly error?: Partial<Record<keyof LeaderError, unknown>> }
  return {
    code: typeof error?.code === 'string' ? error.code : 'INTERNAL',
    message: typeof error?.message === 'string' ? error.message : 'the leader refused and gave no reason',
    outcome: error?.outcome === 'rejected' ? 'rejected' : 'unknown',
  }
}
