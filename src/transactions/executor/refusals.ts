// Why a leader refuses a request outside the log. The texts are logged, so they hold none of the caller's data.
import type { Refusal } from '../calls/messages.js'
import { MAX_VISITS } from '../effects/draft.js'
import { MAX_CALLS, MAX_INPUT_LENGTH, sizeLimitText } from '../limits.js'

export const QUEUE_FULL: Refusal = {
  code: 'RAFT_OVERLOADED',
  message: `the leader's queue holds ${MAX_CALLS} calls, or ${MAX_INPUT_LENGTH} characters of input: await some calls, and then call again`,
  retryable: true,
}

export const EXPIRED: Refusal = {
  code: 'RAFT_TIMEOUT',
  message: "the deadline passed in the leader's queue: the call had no effect, and may be made again",
  retryable: true,
}

export function unknownTransaction(name: string): Refusal {
  const message = `the leader's release has no transaction ${name}: call again once every member has it`
  return { code: 'RAFT_VERSION', message, retryable: true }
}

export function keysFull(maxBytes: number): Refusal {
  const text = `the idempotency keys have used up their ${maxBytes} bytes, so a new key is refused until old ones expire`
  const advice = 'call again later, return smaller results, or change the option idempotencyKeys'
  return { code: 'RAFT_OVERLOADED', message: `${text}: ${advice}`, retryable: true }
}

export function visitedTooMuch(name: string): Refusal {
  const text = `${name} visited more than ${MAX_VISITS} objects and entries of the state, and had no effect`
  const advice = 'scan in node.read, or split the work into several calls'
  return { code: 'RAFT_TOO_LARGE', message: `${text}: ${advice}`, retryable: false }
}

export function effectsTooLarge(name: string, bytes: number, maxBytes: number): Refusal {
  const text = `the effects and the result of ${name} take ${bytes} bytes, and ${sizeLimitText(maxBytes)}`
  const advice =
    'it had no effect; change a large collection in place instead of copying it, split the work into several calls, or return less'
  return { code: 'RAFT_TOO_LARGE', message: `${text}: ${advice}`, retryable: false }
}

export function ranTooLong(name: string, limitMs: number): Refusal {
  const text = `${name} was stopped after ${limitMs} ms, because the previous leader may have hung in this call`
  return { code: 'RAFT_TIMEOUT', message: `${text}: it had no effect; look for an endless loop`, retryable: false }
}

export function unfitEffects(name: string): Refusal {
  const text = `the effects of ${name} don't fit the state on which it ran, and were dropped`
  const advice = 'change the state only through the first parameter of a transaction'
  return { code: 'RAFT_STATE_MACHINE', message: `${text}: ${advice}`, retryable: false }
}
