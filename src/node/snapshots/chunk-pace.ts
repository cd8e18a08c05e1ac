// Sizes snapshot chunks to what the link can carry in a short time. On a slow link, a large chunk would fill the queue
// that heartbeats share (H94), and would have to be resent in full if the connection broke.

/** Initial and minimum chunk size, in bytes. */
export const MIN_CHUNK_BYTES: number = 4 * 1024

/** How long the bytes of one chunk should keep the link busy, in ms. */
const CHUNK_MS = 100

/** Maximum growth factor of a chunk over the last acknowledged one. */
const MAX_GROWTH = 4

interface Chunk {
  /** The offset after the chunk's last byte. */
  readonly end: number
  readonly sizeBytes: number
  readonly sentAtMs: number
  /** How many chunks were in flight when this one was sent, including itself. */
  readonly place: number
}

export class ChunkPace {
  /** Chunks in flight; bounded by the sender's window. */
  #inflight: Chunk[] = []
  /**
   * The shortest time in which the peer has acknowledged a chunk, in ms. It approximates the fixed cost of network
   * latency and the peer's disk, which doesn't count as transfer time.
   */
  #shortestMs = Number.POSITIVE_INFINITY
  #nextBytes = MIN_CHUNK_BYTES

  /** Suggested size of the next chunk. The sender applies its own limit on top. */
  get nextBytes(): number {
    return this.#nextBytes
  }

  /** Number of unacknowledged chunks. */
  get inflightCount(): number {
    return this.#inflight.length
  }

  sent(chunk: Omit<Chunk, 'place'>): void {
    this.#inflight.push({ ...chunk, place: this.#inflight.length + 1 })
  }

  /** Records that the peer has everything up to `offset`. */
  answered(offset: number, nowMs: number): void {
    const last = this.#inflight.findLast(({ end }) => end <= offset)
    if (last === undefined) return
    this.#inflight = this.#inflight.filter(({ end }) => end > offset)
    const tookMs = nowMs - last.sentAtMs
    this.#shortestMs = Math.min(this.#shortestMs, tookMs)
    const onLineMs = Math.max(tookMs / last.place - this.#shortestMs, CHUNK_MS / MAX_GROWTH)
    this.#nextBytes = Math.max(MIN_CHUNK_BYTES, Math.floor((last.sizeBytes * CHUNK_MS) / onLineMs))
  }

  /** Drops the in-flight chunks as lost. The link may have changed, so the chunk size restarts at the minimum. */
  reset(): void {
    this.#inflight = []
    this.#nextBytes = MIN_CHUNK_BYTES
  }
}
