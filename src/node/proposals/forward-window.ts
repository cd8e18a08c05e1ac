// Limits the proposals that this node has forwarded and the leader hasn't answered. A message with forwarded
// proposals (a forward) is never retransmitted, so it must not overflow the transport's send queue. A forward counts
// towards the limit until it has left that queue, even if its calls have timed out.
import { FORWARD_WINDOW } from '../../core/forward-origins.js'
import type { Term } from '../../core/types.js'
import type { Timer } from '../../interfaces/clock.js'
import { Queue } from '../../base/queue.js'
import { PROPOSALS_WAIT, type NodeRuntime } from '../runtime/runtime.js'

/**
 * Upper limit on the bytes of unanswered forwarded proposals. It applies even if `limits.inflightBytes` is larger,
 * because the transport's queue size is unknown.
 */
export const MAX_FORWARD_WINDOW_BYTES: number = 8 * 1024 * 1024

/** Size of the window after the leader has refused a forward as overloaded, in bytes. */
const NARROW_WINDOW_BYTES = 64 * 1024

interface Forward {
  readonly number: number
  readonly term: Term
}

export class ForwardWindow {
  readonly #runtime: NodeRuntime
  readonly #unanswered = new Queue<Forward & { readonly sizeBytes: number }>()
  #unansweredBytes = 0
  #sizeBytes = MAX_FORWARD_WINDOW_BYTES
  /** Bytes of proposals that were submitted to the core, which hasn't forwarded or appended them yet. */
  #submittedBytes = 0
  #isProbeDue = false
  #timer: Timer | null = null

  constructor(runtime: NodeRuntime) {
    this.#runtime = runtime
  }

  /**
   * Returns the maximum size of the next message that forwards proposals, given the size of its first proposal; null if
   * the window is too full. An empty window accepts a call of any size.
   */
  capacityFor(firstBytes: number, submittedCount: number): number | null {
    const { inflightBytes, appendBytes } = this.#runtime.settings.limits
    const usedBytes = this.#unansweredBytes + this.#submittedBytes
    // The leader tracks only `FORWARD_WINDOW` forward numbers.
    if (this.#unanswered.size + submittedCount < FORWARD_WINDOW) {
      if (usedBytes === 0) return Math.max(firstBytes, Math.min(appendBytes, this.#sizeBytes))
      const freeBytes = Math.min(inflightBytes, this.#sizeBytes) - usedBytes
      if (firstBytes <= freeBytes) return Math.max(firstBytes, Math.min(appendBytes, freeBytes))
    }
    this.#scheduleProbe()
    return null
  }

  /**
   * Whether the window has been full for an election timeout. Only the response to a later message can reveal that
   * earlier ones were lost. A no-op is too small to fill the send queue of a slow link, so it needs no backoff.
   */
  get isProbeDue(): boolean {
    return this.#isProbeDue
  }

  /** Adds proposals that were just submitted to the core to the window's byte count. */
  submitted(sizeBytes: number): void {
    this.#submittedBytes += sizeBytes
    this.#cancelProbe()
  }

  /** Records that the core has processed submitted proposals. `forward` is null if it didn't forward them. */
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

  /** Frees the window space of forward `number` and all earlier ones, which have left the send queue even if lost. */
  answered(number: number): void {
    this.#releaseWhile((forward) => forward.number <= number)
  }

  /** Narrows the window, because an overloaded leader would spend its time on receiving forwards only to refuse them. */
  narrow(): void {
    this.#sizeBytes = NARROW_WINDOW_BYTES
  }

  /** Doubles a narrowed window after the leader has accepted a forward. */
  widen(): void {
    this.#sizeBytes = Math.min(2 * this.#sizeBytes, MAX_FORWARD_WINDOW_BYTES)
  }

  /** Frees the window space of earlier terms' forwards, which aren't in the send queue to the new leader. */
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
  }

  #scheduleProbe(): void {
    const { clock, settings } = this.#runtime
    this.#timer ??= clock.schedule(clock.now() + settings.electionTimeoutMs, () => {
      this.#timer = null
      this.#isProbeDue = true
      this.#runtime.push(PROPOSALS_WAIT)
    })
  }

  #cancelProbe(): void {
    this.#timer?.cancel()
    this.#timer = null
    this.#isProbeDue = false
  }
}
