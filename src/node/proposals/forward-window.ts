// Limits the bytes that this node has forwarded and the leader hasn't answered. A forward is sent only once, so it must
// never overflow the transport's queue. It counts until it has left that queue, even if its calls have timed out.
import type { Term } from '../../core/types.js'
import type { Timer } from '../../interfaces/clock.js'
import { Queue } from '../platform/queue.js'
import { PROPOSALS_WAIT, type NodeRuntime } from '../runtime/runtime.js'

/** Caps a larger `limits.inflightBytes`, because the node doesn't know how much its transport can queue. */
export const MAX_FORWARD_WINDOW_BYTES: number = 8 * 1024 * 1024

/** Maximum time between two probes, in election timeouts. */
const MAX_PROBE_TIMEOUTS = 64

interface Forward {
  readonly number: number
  readonly term: Term
}

export class ForwardWindow {
  readonly #runtime: NodeRuntime
  readonly #unanswered = new Queue<Forward & { readonly sizeBytes: number }>()
  #unansweredBytes = 0
  /** Size of the batches that were submitted to the core, and have no forward number yet. */
  #submittedBytes = 0
  #probeTimeouts = 1
  #isProbeDue = false
  #timer: Timer | null = null

  constructor(runtime: NodeRuntime) {
    this.#runtime = runtime
  }

  /**
   * Returns the most bytes that the next forward may have, if its first call has `firstBytes`; null if it must wait. An
   * empty window takes a call of any size.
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

  /** Counts a batch that is submitted to the core. */
  submitted(sizeBytes: number): void {
    this.#submittedBytes += sizeBytes
    this.#cancelProbe()
  }

  /** Records what the core did with a submitted batch: `forward` is null if it wasn't forwarded. */
  handled(sizeBytes: number, forward: Forward | null): void {
    this.#submittedBytes -= sizeBytes
    if (forward === null) return
    this.#unanswered.push({ number: forward.number, term: forward.term, sizeBytes })
    this.#unansweredBytes += sizeBytes
  }

  /** Releases the forwards up to `number`. The earlier ones have left the queue too, even if they were then lost. */
  answered(number: number): void {
    this.#releaseWhile((forward) => forward.number <= number)
  }

  /** Releases the forwards of earlier terms, which aren't in the queue to the new leader. */
  onTerm(term: Term): void {
    this.#releaseWhile((forward) => forward.term < term)
  }

  /** Releases all forwards, because their connection is gone. */
  clear(): void {
    // No response will wake the calls that wait for capacity, and their probe is cancelled here.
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
   * Lets one call through a full window after a while. If the forwards in the window were lost, only the response to a
   * later one can show it. The wait doubles, so that probes don't fill the queue of a slow link.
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
