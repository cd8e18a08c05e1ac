// Limits the bytes of proposals that this node has forwarded and the leader hasn't answered. A message with forwarded
// proposals (a forward) is never retransmitted, so it must not overflow the transport's send queue. A forward counts
// towards the limit until it has left that queue, even if its calls have timed out.
//
// A full forwarding window is probed with a real call, because an empty probe would fail an assertion in older leaders.
import type { Term } from '../../core/types.js'
import type { Timer } from '../../interfaces/clock.js'
import { Queue } from '../platform/queue.js'
import { PROPOSALS_WAIT, type NodeRuntime } from '../runtime/runtime.js'

/**
 * Upper limit on the bytes of unanswered forwarded proposals. It applies even if `limits.inflightBytes` is larger,
 * because the transport's queue size is unknown.
 */
export const MAX_FORWARD_WINDOW_BYTES: number = 8 * 1024 * 1024

/** Maximum wait before one more call is let through a full forwarding window, in election timeouts. */
const MAX_PROBE_TIMEOUTS = 64

interface Forward {
  readonly number: number
  readonly term: Term
}

export class ForwardWindow {
  readonly #runtime: NodeRuntime
  readonly #unanswered = new Queue<Forward & { readonly sizeBytes: number }>()
  #unansweredBytes = 0
  /** Bytes of proposals that were submitted to the core, which hasn't forwarded or appended them yet. */
  #submittedBytes = 0
  #probeTimeouts = 1
  #isProbeDue = false
  #timer: Timer | null = null

  constructor(runtime: NodeRuntime) {
    this.#runtime = runtime
  }

  /**
   * Returns the maximum size of the next message that forwards proposals, given the size of its first proposal; null if
   * the window is too full. An empty window accepts a call of any size.
   */
  capacityFor(firstBytes: number): number | null {
    const { settings, rules } = this.#runtime
    const { inflightBytes, appendBytes } = settings.limits
    const usedBytes = this.#unansweredBytes + this.#submittedBytes
    if (usedBytes === 0) return Math.max(firstBytes, Math.min(appendBytes, MAX_FORWARD_WINDOW_BYTES))
    const freeBytes = rules.forwardWindowBytes(Math.min(inflightBytes, MAX_FORWARD_WINDOW_BYTES)) - usedBytes
    if (firstBytes <= freeBytes) return Math.max(firstBytes, Math.min(appendBytes, freeBytes))
    if (this.#isProbeDue) return firstBytes
    this.#scheduleProbe()
    return null
  }

  /** Adds proposals that were just submitted to the core to the window's byte count. */
  submitted(sizeBytes: number): void {
    this.#submittedBytes += sizeBytes
    this.#cancelProbe()
  }

  /**
   * Records that the core has processed submitted proposals. `forward` is null if they weren't forwarded to the leader.
   */
  handled(sizeBytes: number, forward: Forward | null): void {
    this.#submittedBytes -= sizeBytes
    if (forward === null) return
    this.#unanswered.push({ number: forward.number, term: forward.term, sizeBytes })
    this.#unansweredBytes += sizeBytes
  }

  /** Whether forwarded message `number` may still be on its way to the leader, or its response on the way back. */
  has(number: number): boolean {
    return (this.#unanswered.first?.number ?? Number.POSITIVE_INFINITY) <= number
  }

  /**
   * Frees the window space of forwarded message `number` and all earlier ones, which have left the send queue even if
   * they were lost.
   */
  answered(number: number): void {
    this.#releaseWhile((forward) => forward.number <= number)
  }

  /**
   * Frees the window space of proposals forwarded in earlier terms, which aren't in the send queue to the new leader.
   */
  onTerm(term: Term): void {
    this.#releaseWhile((forward) => forward.term < term)
  }

  /** Frees the whole window, because the connection to the leader is gone. */
  clear(): void {
    // Wake the calls that wait for window space, because no response or timer will wake them now.
    if (this.#timer !== null) this.#runtime.push(PROPOSALS_WAIT)
    this.#releaseWhile(() => true)
    this.#cancelProbe()
  }

  close(): void {
    this.#cancelProbe()
  }

  #releaseWhile(isGone: (forward: Forward) => boolean): void {
    const unanswered = this.#unanswered
    for (let first = unanswered.first; first !== undefined && isGone(first); first = unanswered.first) {
      this.#unansweredBytes -= first.sizeBytes
      unanswered.shift()
      this.#cancelProbe()
    }
    if (unanswered.size === 0) this.#probeTimeouts = 1
  }

  /**
   * Lets one call through a full window after a delay, because only the response to a later message can reveal that
   * earlier forwarded messages were lost. The delay doubles each time, so that these extra calls don't fill the send
   * queue of a slow link.
   */
  #scheduleProbe(): void {
    const { clock, settings } = this.#runtime
    this.#timer ??= clock.schedule(clock.now() + this.#probeTimeouts * settings.electionTimeoutMs, () => {
      this.#timer = null
      this.#isProbeDue = true
      this.#probeTimeouts = Math.min(2 * this.#probeTimeouts, MAX_PROBE_TIMEOUTS)
      this.#runtime.push(PROPOSALS_WAIT)
    })
  }

  #cancelProbe(): void {
    this.#timer?.cancel()
    this.#timer = null
    this.#isProbeDue = false
  }
}
