// How large the next chunk of a snapshot is: as much as the link can carry in a short time. On a slow link a large chunk would fill the
// queue that heartbeats also go through (H94), and all of it would be sent again if the connection broke.

/** The first chunk, and the smallest, bytes. */
export const LEAST_CHUNK_BYTES: number = 4 * 1024

/** How long the bytes of one chunk should keep the link busy, ms. */
const CHUNK_MS = 100

/** A chunk is at most this many times as large as the last one that was answered. */
const MAX_GROWTH = 4

interface Chunk {
  /** The offset after its last byte. */
  readonly end: number
  readonly sizeBytes: number
  readonly sentAtMs: number
  /** Its place among the chunks that were in flight when it was sent, from 1. */
  readonly place: number
}

export class ChunkPace {
  /** Bounded by the window of the sender. */
  #underWay: Chunk[] = []
  /** The quickest answer: distance and the peer's disk add that much delay for a chunk of any size, so a smaller one would gain nothing. */
  #shortestMs = Number.POSITIVE_INFINITY
  #nextBytes = LEAST_CHUNK_BYTES

  /** The sender's own limit also applies. */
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

  /** The chunks in flight are lost. The link may have changed, so the chunks begin small again. */
  forget(): void {
    this.#underWay = []
    this.#nextBytes = LEAST_CHUNK_BYTES
  }
}
