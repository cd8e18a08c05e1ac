// Turns a failure into the status and the body of a response.
import { isRaftError, type RaftErrorCode, textOf } from '../base/errors.js'

/** Refuses a request before it reaches the node. */
export class RequestError extends Error {
  readonly status: number

  constructor(status: number, message: string) {
    super(message)
    this.status = status
  }
}

/** Any other code gets 500. */
const STATUSES: Readonly<Partial<Record<RaftErrorCode, number>>> = {
  RAFT_INVALID_OPTION: 400,
  RAFT_CONFIGURATION_PENDING: 409,
  RAFT_IDENTITY: 409,
  RAFT_INVALID_CONFIGURATION: 409,
  RAFT_NOT_LEADER: 409,
  RAFT_NOT_MEMBER: 409,
  RAFT_TRANSFERRING: 409,
  RAFT_OVERLOADED: 429,
  RAFT_ABORTED: 503,
  RAFT_DIVERGED: 503,
  RAFT_LEADERSHIP_LOST: 503,
  RAFT_NO_LEADER: 503,
  RAFT_STOPPED: 503,
  RAFT_TIMEOUT: 504,
  RAFT_NO_SPACE: 507,
}

export function responseTo(thrown: unknown): { readonly status: number; readonly error: object } {
  const message = textOf(thrown)
  if (thrown instanceof RequestError) return { status: thrown.status, error: { message, outcome: 'rejected' } }
  if (!isRaftError(thrown)) return { status: 500, error: { message, outcome: 'unknown' } }
  const { code, outcome, retryable, leader } = thrown
  return { status: STATUSES[code] ?? 500, error: { code, message, outcome, retryable, leader } }
}
