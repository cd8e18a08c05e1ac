// How large the next chunk of a snapshot is: what the line carries in a moment. On a slow line a large chunk would fill the queue that
// heartbeats must pass too (H94), and all of it would be sent again if the connection broke.

/** The first chunk, and the smallest, bytes. */
export const LEAST_CHUNK_BYTES: number = 4 * 1024

/** How long the bytes of one chunk should keep the line busy, ms. */
const CHUNK_MS = 100

/** A chunk is at most this many times as large as the last one that was answered. */
const MAX_GROWTH = 4

interface Chunk {
  /** The offset after its last byte. */
  readonly end: number
  readonly sizeBytes: number
  readonly sentAtMs: number
  /** Its place among the chunks that were under way when it left, from 1. */
  readonly place: number
}

export class ChunkPace {
  /** Bounded by the window of the sender. */
  #underWay: Chunk[] = []
  /** The quickest answer: distance and the peer's disk cost that much for a chunk of any size, so a smaller one would gain nothing. */
  #shortestMs = Number.POSITIVE_INFINITY
  #nextBytes = LEAST_CHUNK_BYTES

  /** The limit of the sender comes on top. */
  get nextBytes(): number {
    return this.#nextBytes
  }

  /** Chunks without an answer. */
  get underWayCount(): number {
    return this.#underWay.length
  }

  sent(chunk: Omit<Chunk, 'place'>): void {
    this.#underWay.push({ ...chunk, place: this.#underWay.length + 1 })
  }

  /** The peer has everything up to `offset`. */
  answered(offset: number, nowMs: number): void {
    const last = this.#underWay.findLast(({ end }) => end <= offset)
    if (last === undefined) return
    this.#underWay = this.#underWay.filter(({ end }) => end > offset)
    const tookMs = nowMs - last.sentAtMs
    this.#shortestMs = Math.min(this.#shortestMs, tookMs)
    const onLineMs = Math.max(tookMs / last.place - this.#shortestMs, CHUNK_MS / MAX_GROWTH)
    this.#nextBytes = Math.max(LEAST_CHUNK_BYTES, Math.floor((last.sizeBytes * CHUNK_MS) / onLineMs))
  }

  /** What was under way is lost. The line may not be what it was, so the chunks begin small again. */
  forget(): void {
    this.#underWay = []
    this.#nextBytes = LEAST_CHUNK_BYTES
  }
}
