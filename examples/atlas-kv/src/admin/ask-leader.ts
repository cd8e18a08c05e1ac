// Forwards a leader-only request to the leader over HTTP, once. A refusal becomes an error here. The request is made in this node's own
// name: the client's credentials are not forwarded.
import { addressOf } from '../config/values.js'
import type { NodeClient } from '../doors/node-client.js'
import { tlsReason } from '../doors/outbound.js'
import { type ErrorStatus, HttpError } from './http-error.js'

/** Set on a forwarded request, so that it is not forwarded again. */
export const FORWARDED_BY = 'X-Forwarded-By'
/** A leader answers within an election timeout; a dead node never does. */
const TIMEOUT_MS = 30_000
/** Short, because a user who lists the members while the leader is away wants to see what this node knows. */
export const LOOK_MS = 1_000

interface LeaderRequest {
  readonly client: NodeClient
  /** Of the leader. */
  readonly id: string
  /** Of the leader, `host:port`. */
  readonly http: string
  /** Id of this node. */
  readonly from: string
  readonly path: string
  readonly method: 'GET' | 'POST'
  readonly body?: object
  /** @defaultValue 30000 */
  readonly timeoutMs?: number
}

/** The leader's answer as JSON. @throws HttpError as the leader says it, or 504 without an answer */
export async function askLeader({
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
    const told = await client.ask(target, { method, path, body, headers: { [FORWARDED_BY]: from }, signal })
    status = told.status
    answer = JSON.parse(told.text)
  } catch (error) {
    const reason = tlsReason(error)
    // No request was sent in that case.
    if (reason !== null) throw new HttpError(503, 'RAFT_NOT_LEADER', `the leader can't be asked at ${http}: ${reason}`)
    throw new HttpError(504, 'RAFT_TIMEOUT', `the leader at ${http} did not answer`, 'unknown')
  }
  if (status < 400) return answer
  const { code, message, outcome } = errorOf(answer)
  throw new HttpError(status as ErrorStatus, code, message, outcome)
}

interface Told {
  readonly code: string
  readonly message: string
  readonly outcome: 'rejected' | 'unknown'
}

function errorOf(answer: unknown): Told {
  const { error } = (answer ?? {}) as { readonly error?: Partial<Record<keyof Told, unknown>> }
  return {
    code: typeof error?.code === 'string' ? error.code : 'INTERNAL',
    message: typeof error?.message === 'string' ? error.message : 'the leader refused and gave no reason',
    outcome: error?.outcome === 'rejected' ? 'rejected' : 'unknown',
  }
}
