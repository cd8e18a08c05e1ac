// Reads a stream with chunks of any size, in pieces of the size that the caller needs. Holds the bytes that aren't used yet, and copies
// them only if they came in several chunks.
import { RaftError } from './errors.js'
import { isBytes, joined, kindOf } from './values.js'

/** The bytes of a stream that have arrived but aren't consumed yet. */
export class ChunkBuffer {
  readonly #iterator: AsyncIterator<Uint8Array>
  readonly #what: string
  #held: Uint8Array[] = []
  #isDone = false
  heldBytes = 0

  /** @param what - the source of the chunks, named in errors */
  constructor(chunks: AsyncIterable<Uint8Array>, what: string) {
    this.#iterator = chunks[Symbol.asyncIterator]()
    this.#what = what
  }

  /** Waits for `length` bytes. Returns false if the stream ends first. */
  async has(length: number): Promise<boolean> {
    while (this.heldBytes < length && !this.#isDone) {
      const { done, value } = await this.#iterator.next()
      if (done === true) {
        this.#isDone = true
      } else if (!isBytes(value)) {
        throw new RaftError('RAFT_INVALID_OPTION', `${this.#what} gave ${kindOf(value)}: give a stream of Uint8Array`)
      } else if (value.byteLength > 0) {
        this.#held.push(value)
        this.heldBytes += value.byteLength
      }
    }
    return this.heldBytes >= length
  }

  /** Returns the next `length` bytes without consuming them. Call `has` first. */
  peek(length: number): Uint8Array {
    const [first] = this.#held
    if (first !== undefined && first.byteLength >= length) return first.subarray(0, length)
    const whole = joined(this.#held)
    this.#held = [whole]
    return whole.subarray(0, length)
  }

  /** Consumes bytes that `peek` returned. */
  drop(length: number): void {
    const [first, ...rest] = this.#held
    const left = first?.subarray(length)
    this.#held = left === undefined || left.byteLength === 0 ? rest : [left, ...rest]
    this.heldBytes -= length
  }

  /** Yields all unconsumed bytes, followed by the rest of the stream. */
  async *rest(): AsyncGenerator<Uint8Array> {
    while (this.heldBytes > 0 || (await this.has(1))) {
      const [first] = this.#held
      const chunk = first ?? new Uint8Array(0)
      this.drop(chunk.byteLength)
      yield chunk
    }
  }

  /** Ends the stream. Never rejects. */
  async close(): Promise<void> {
    this.#held = []
    if (this.#isDone) return
    this.#isDone = true
    try {
      await this.#iterator.return?.()
    } catch {
      // Ignore the error, because the stream's data is no longer needed.
    }
  }
}
