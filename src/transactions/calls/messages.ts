// The messages between callers and the leader, which travel over a channel. Each is lines of JSON: a header, and then
// the input of each request. Results and errors take the log instead.
import type { Term } from '../../core/types.js'
import type { RaftErrorCode } from '../../base/errors.js'
import { LIBRARY_CHANNEL_PREFIX } from '../../node/channels/limits.js'

/** A call as the leader gets it. */
export interface Request {
  /** A caller numbers its calls from 1, in call order. */
  readonly number: number
  readonly transaction: string
  /** The encoded input. */
  readonly input: string
  readonly key: string | null
  /** Empty without a key. */
  readonly fingerprint: string
  /** Whether an earlier leader got this call too, and so may have hung in it. */
  readonly isResent: boolean
  /** When the caller gives up, on the clock of the member that holds this object. */
  readonly deadline: number
}

/** Why the leader didn't run a request, or dropped its effects. It will never take effect in that term. */
export interface Refusal {
  readonly code: RaftErrorCode
  readonly message: string
  readonly retryable: boolean
}

/** Without requests, it asks the leader for the first batch of its term. */
export interface Requests {
  readonly type: 'requests'
  /** The only term in which the requests may run. */
  readonly term: Term
  readonly caller: string
  /** The number of the call that must reach the leader before these; 0 if there is none. */
  readonly previous: number
  /** The caller waits for no call below this number. */
  readonly oldest: number
  readonly requests: readonly Request[]
}

export interface Refusals {
  readonly type: 'refusals'
  readonly term: Term
  readonly caller: string
  readonly numbers: readonly number[]
  readonly refusal: Refusal
}

type SentRequest = readonly [
  number: number,
  transaction: string,
  key: string | null,
  fingerprint: string,
  isResent: boolean,
  /** Null for no deadline. */
  leftMs: number | null,
]

/** The most characters that a request takes in a message, beside its transaction, key and input. */
export const REQUEST_OVERHEAD_LENGTH = 80

const encoder = new TextEncoder()
const decoder = new TextDecoder()

/** Returns the channel of a state machine. Its name holds the version of the messages. */
export function channelOf(path: readonly string[]): string {
  return `${LIBRARY_CHANNEL_PREFIX}transactions/1/${path.join('/')}`
}

export function encodeRequests(message: Requests, now: number): Uint8Array {
  let inputs = ''
  const requests = message.requests.map((request): SentRequest => {
    const { number, transaction, key, fingerprint, isResent, deadline } = request
    inputs += `\n${request.input}`
    return [number, transaction, key, fingerprint, isResent, deadline === Infinity ? null : Math.ceil(deadline - now)]
  })
  return encoder.encode(JSON.stringify({ ...message, requests }) + inputs)
}

export function encodeRefusals(message: Refusals): Uint8Array {
  return encoder.encode(JSON.stringify(message))
}

/** Returns null for anything else, which the application of a member of 0.2 could send. */
export function decodeMessage(bytes: Uint8Array, now: number): Requests | Refusals | null {
  try {
    return parse(decoder.decode(bytes).split('\n'), now)
  } catch {
    return null
  }
}

function parse(lines: readonly string[], now: number): Requests | Refusals {
  const header = JSON.parse(lines[0] as string) as Refusals | (Omit<Requests, 'requests'> & { requests: SentRequest[] })
  if (header.type === 'refusals') return header
  const requests = header.requests.map(([number, transaction, key, fingerprint, isResent, leftMs], at): Request => {
    const deadline = now + (leftMs ?? Infinity)
    return { number, transaction, input: lines[at + 1] as string, key, fingerprint, isResent, deadline }
  })
  return { ...header, requests }
}
