// Sends a caller's requests to a leader on another member. A channel may lose messages, so each names the call before
// it, the leader takes them only in order, and all unanswered ones are sent again when the oldest has waited too long.
import type { NodeId, Term } from '../../core/types.js'
import { RaftError, textOf } from '../../base/errors.js'
import type { Timer } from '../../interfaces/clock.js'
import type { RunningHost, TransactionHost } from '../../node/layer-access.js'
import { MAX_BYTES_PER_CHARACTER, maxCallBytes } from '../limits.js'
import type { Call } from './call.js'
import { channelOf, encodeRequests, REQUEST_OVERHEAD_LENGTH } from './messages.js'

/** Small requests share a message up to this many characters. */
const MESSAGE_LENGTH = 16_384
/** JSON takes at most this many characters for one of a key. */
const MAX_ESCAPE_LENGTH = 6
/** The first and the longest wait before a retransmission, in election timeouts. */
const FIRST_WAIT_TIMEOUTS = 1 / 4
const MAX_WAIT_TIMEOUTS = 2

interface Sending {
  readonly id: string
  /** The unsettled calls, in call order. */
  readonly pending: ReadonlyMap<number, Call>
}

export class RequestSender {
  readonly #node: TransactionHost
  readonly #host: RunningHost
  readonly #caller: Sending
  readonly #channel: string
  /** The last call that was sent, and its term. */
  #last = { term: 0, number: 0 }
  /** The term whose leader has been asked to begin, since the last wait ended. */
  #askedTerm: Term = 0
  #timer: Timer | null = null

  constructor(node: TransactionHost, host: RunningHost, caller: Sending) {
    this.#node = node
    this.#host = host
    this.#caller = caller
    this.#channel = channelOf(node.path)
  }

  /** Asks the leader for the first batch of its term, unless it has just been asked. */
  askToBegin(leaderId: NodeId, term: Term): void {
    if (this.#askedTerm === term) return
    this.#askedTerm = term
    this.#post(leaderId, term, 0, [])
    this.#wait(FIRST_WAIT_TIMEOUTS)
  }

  send(leaderId: NodeId, term: Term, calls: readonly Call[]): void {
    const previous = this.#last.term === term && this.#last.number >= this.#oldest ? this.#last.number : 0
    this.#postAll(leaderId, term, previous, calls)
    this.#wait(FIRST_WAIT_TIMEOUTS)
  }

  close(): void {
    this.#timer?.cancel()
  }

  /** The number of the oldest unsettled call; 0 if there is none. */
  get #oldest(): number {
    return this.#caller.pending.keys().next().value ?? 0
  }

  #postAll(leaderId: NodeId, term: Term, first: number, calls: readonly Call[]): void {
    const maxLength = Math.min(MESSAGE_LENGTH, maxCallBytes(this.#node) / MAX_BYTES_PER_CHARACTER)
    let previous = first
    for (let start = 0; start < calls.length;) {
      let end = start + 1
      let length = lengthOf(calls[start] as Call)
      for (; end < calls.length; end++) {
        length += lengthOf(calls[end] as Call)
        if (length > maxLength) break
      }
      this.#post(leaderId, term, previous, calls.slice(start, end))
      previous = (calls[end - 1] as Call).number
      start = end
    }
    this.#last = { term, number: previous }
  }

  #post(leaderId: NodeId, term: Term, previous: number, requests: readonly Call[]): void {
    const message = {
      type: 'requests',
      term,
      caller: this.#caller.id,
      previous,
      oldest: this.#oldest,
      requests,
    } as const
    try {
      this.#host.channels.send(this.#channel, encodeRequests(message, this.#node.clock.now()), leaderId)
    } catch (error) {
      // The limits have been lowered since the calls began.
      const failure = new RaftError('RAFT_TOO_LARGE', textOf(error), { outcome: 'unknown', cause: error })
      for (const call of requests) call.fail(failure)
    }
  }

  #wait(timeouts: number): void {
    if (this.#timer !== null) return
    const { clock } = this.#node
    const oldest = this.#oldest
    this.#timer = clock.schedule(clock.now() + timeouts * this.#host.electionTimeoutMs, () => {
      this.#timer = null
      this.#askedTerm = 0
      if (this.#caller.pending.size === 0) return
      const isStuck = this.#oldest === oldest
      if (isStuck) this.#retransmit()
      this.#wait(isStuck ? Math.min(2 * timeouts, MAX_WAIT_TIMEOUTS) : FIRST_WAIT_TIMEOUTS)
      this.#host.wake()
    })
  }

  #retransmit(): void {
    const { leaderId, term, id } = this.#host
    const calls = [...this.#caller.pending.values().filter((call) => call.term === term)]
    if (leaderId !== null && leaderId !== id && calls.length > 0) this.#postAll(leaderId, term, 0, calls)
  }
}

function lengthOf({ transaction, key, input }: Call): number {
  return REQUEST_OVERHEAD_LENGTH + transaction.length + MAX_ESCAPE_LENGTH * (key?.length ?? 0) + input.length
}
