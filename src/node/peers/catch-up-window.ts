// Limits the bytes in flight to a peer that is catching up to what its link delivers in a round trip and a little more.
// A backlog sent at once would fill the queue of a slow uplink, and the heartbeats that share it would be late or lost
// (H94).

/** Initial and minimum size of the window, in bytes. */
const MIN_BYTES: number = 64 * 1024
/** How long the bytes in flight may queue on the link, in ms. */
const QUEUE_MS = 100
/** Maximum growth factor of the window over the bytes that were in flight. */
const MAX_GROWTH = 4
/** Minimum ratio of the window to the log's growth in a round. More would overfill a link that also carries writes. */
const MIN_GAIN = 1.25

/** The circumstances in which a message was sent. */
export interface Sending {
  readonly atMs: number
  /** The bytes in flight, including this message. */
  readonly inflightBytes: number
  /** The total payload that the leader had appended. */
  readonly appendedBytes: number
}

export class CatchUpWindow {
  #sizeBytes = MIN_BYTES
  /** The shortest time to an acknowledgement, in ms. It approximates the latency of the link and the peer's disk. */
  #shortestMs = Number.POSITIVE_INFINITY
  /** Whether the window grows at the maximum rate, because no message has queued yet. */
  #isSlowStart = true
  #appendedAtAnswer = Number.POSITIVE_INFINITY

  get sizeBytes(): number {
    return this.#sizeBytes
  }

  /** Resizes the window when a message is acknowledged. */
  answered(sent: Sending, now: Omit<Sending, 'inflightBytes'>): void {
    const tookMs = now.atMs - sent.atMs
    this.#shortestMs = Math.min(this.#shortestMs, tookMs)
    this.#isSlowStart &&= tookMs < this.#shortestMs + QUEUE_MS / 2
    // Messages in the smallest window can't have queued for long, so the latency itself may have risen.
    if (!this.#isSlowStart && sent.inflightBytes < 2 * MIN_BYTES && this.#sizeBytes === MIN_BYTES) {
      this.#shortestMs = tookMs
    }
    const growth = this.#isSlowStart ? MAX_GROWTH : Math.min(MAX_GROWTH, (this.#shortestMs + QUEUE_MS) / tookMs)
    // A busy process looks like a full link. The peer must gain on the log all the same.
    const neededBytes = MIN_GAIN * (now.appendedBytes - Math.min(sent.appendedBytes, this.#appendedAtAnswer))
    this.#appendedAtAnswer = now.appendedBytes
    this.#sizeBytes = Math.floor(Math.max(MIN_BYTES, neededBytes, growth * sent.inflightBytes))
  }
}
