// Errors caused by operating conditions. Each has a stable code, an accurate outcome, and a flag that says whether it is safe to retry.
// Programmer errors inside the core are InvariantViolation instead.
import type { Member } from '../core/types.js'
import { isError, oneLine } from './values.js'

/** A machine-readable code for what went wrong. Codes are stable; messages may change. */
export type RaftErrorCode =
  | 'RAFT_NOT_LEADER'
  | 'RAFT_NO_LEADER'
  | 'RAFT_LEADERSHIP_LOST'
  | 'RAFT_TIMEOUT'
  | 'RAFT_ABORTED'
  | 'RAFT_OVERLOADED'
  | 'RAFT_TOO_LARGE'
  | 'RAFT_NO_SPACE'
  | 'RAFT_STOPPED'
  | 'RAFT_TRANSFERRING'
  | 'RAFT_STALE'
  | 'RAFT_CONFIGURATION_PENDING'
  | 'RAFT_INVALID_CONFIGURATION'
  | 'RAFT_INVALID_OPTION'
  | 'RAFT_SESSION_EXPIRED'
  | 'RAFT_KEY_REUSED'
  | 'RAFT_IDENTITY'
  | 'RAFT_NOT_MEMBER'
  | 'RAFT_VERSION'
  | 'RAFT_JOB_FAILED'
  | 'RAFT_STATE_MACHINE'
  | 'RAFT_DIVERGED'
  | 'RAFT_STORAGE'
  | 'RAFT_LOCKED'
  | 'RAFT_CORRUPTION'
  | 'RAFT_INVARIANT'

/** Codes after which the same call may succeed unchanged, provided that nothing was applied. */
const RETRYABLE: ReadonlySet<RaftErrorCode> = new Set<RaftErrorCode>([
  'RAFT_NOT_LEADER',
  'RAFT_NO_LEADER',
  'RAFT_LEADERSHIP_LOST',
  'RAFT_TIMEOUT',
  'RAFT_OVERLOADED',
  'RAFT_TRANSFERRING',
  'RAFT_STALE',
  'RAFT_CONFIGURATION_PENDING',
])

/** A stack gets this many times the usual frames, because the library's own could fill all ten before the caller's. */
const STACK_FACTOR = 4

const BRAND: unique symbol = Symbol.for('helios-raft/RaftError')

/** The properties of a `RaftError` other than its code and message. */
export interface RaftErrorOptions {
  /** The underlying error. */
  cause?: unknown
  /**
   * Whether the command was definitely not applied (`rejected`) or may be applied (`unknown`).
   * @defaultValue 'rejected'
   */
  outcome?: 'rejected' | 'unknown' | undefined
  /**
   * Whether the same call can safely be retried.
   * @defaultValue depends on the error code; always false when the outcome is unknown
   */
  retryable?: boolean | undefined
  /** The leader, if known. @defaultValue null */
  leader?: Member | null | undefined
  /** For a session command whose outcome is unknown: the sequence number to retry with. */
  sequence?: number | undefined
  /**
   * A more specific cause, for error codes that have several.
   * @defaultValue none
   */
  subcode?: 'RAFT_BUSY' | undefined
}

/** Thrown by nodes, stores, transports and tools alike. Its message is always a single line, whatever names and addresses it contains. */
export class RaftError extends Error {
  /** A machine-readable code for what went wrong. */
  readonly code: RaftErrorCode
  /**
   * `rejected`: the command was not and will not be applied. `unknown`: it may be applied; a read can prove that it
   * was, but not that it never will be. Use a session to resolve this.
   */
  readonly outcome: 'rejected' | 'unknown'
  /** True when the same call can safely be retried, on this node or another. Never true when `outcome` is `unknown`. */
  readonly retryable: boolean
  /** The leader at the time of the error, if known. */
  readonly leader: Member | null
  /** For a proposal in a session: the sequence number to retry with. */
  declare readonly sequence?: number
  /**
   * Distinguishes between causes that share a `code`. A RAFT_TIMEOUT has the subcode RAFT_BUSY if the cluster is
   * responding but another call holds the requested lock.
   */
  declare readonly subcode?: 'RAFT_BUSY'

  constructor(code: RaftErrorCode, message: string, options: RaftErrorOptions = {}) {
    const text = oneLine(message)
    const withCause = options.cause === undefined ? undefined : { cause: options.cause }
    const restoreLimit = raiseStackLimit()
    super(text, withCause)
    restoreLimit()
    this.name = 'RaftError'
    this.code = code
    this.outcome = options.outcome ?? 'rejected'
    this.retryable = this.outcome === 'rejected' && (options.retryable ?? RETRYABLE.has(code))
    this.leader = options.leader ?? null
    if (options.sequence !== undefined) this.sequence = options.sequence
    if (options.subcode !== undefined) this.subcode = options.subcode
    Object.defineProperty(this, BRAND, { value: true })
  }
}

/** RAFT_NOT_LEADER: the call must be made on the leader, which is in `leader` if known. */
export class NotLeaderError extends RaftError {
  constructor(...args: ConstructorParameters<typeof RaftError>) {
    super(...args)
    this.name = 'NotLeaderError'
  }
}

/**
 * Returns whether `error` is a RaftError and, if `codes` are given, whether its `code` or `subcode` is among them.
 * Checks a brand instead of the class, so that it works across copies of the package.
 */
export function isRaftError<C extends RaftErrorCode = RaftErrorCode>(
  error: unknown,
  ...codes: readonly C[]
): error is RaftError & { readonly code: C }
export function isRaftError(
  error: unknown,
  ...codes: readonly (RaftErrorCode | 'RAFT_BUSY')[]
): error is RaftError & { readonly subcode: 'RAFT_BUSY' | undefined }
export function isRaftError(error: unknown, ...codes: readonly string[]): boolean {
  if (typeof error !== 'object' || error === null || !(BRAND in error)) return false
  const { code, subcode } = error as unknown as RaftError
  return codes.length === 0 || codes.includes(code) || (subcode !== undefined && codes.includes(subcode))
}

/** Returns the message of any thrown value. Internal: not exported from the root. */
export function textOf(error: unknown): string {
  return isError(error) ? error.message : String(error)
}

/**
 * Makes the stacks of new errors longer, and returns a function that undoes this. Internal: not exported from the root.
 */
export function raiseStackLimit(): () => void {
  const limit = Error.stackTraceLimit
  // `Reflect.set` doesn't throw if the intrinsics are frozen.
  Reflect.set(Error, 'stackTraceLimit', limit * STACK_FACTOR)
  return () => void Reflect.set(Error, 'stackTraceLimit', limit)
}
