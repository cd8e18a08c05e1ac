// Input that waits for the parser. It is copied into blocks outside the JavaScript heap, so that it takes little more
// memory than its size, however small its chunks are, and growing it never copies what it already holds.
import { GrowableBuffer } from './growable-buffer.js'

const BLOCK_BYTES: number = 256 * 1024

export class InputQueue {
  readonly #blocks: GrowableBuffer[] = []
  #sizeBytes = 0

  get sizeBytes(): number {
    return this.#sizeBytes
  }

  push(chunk: Buffer): void {
    this.#sizeBytes += chunk.length
    for (let at = 0; at < chunk.length;) {
      let block = this.#blocks.at(-1)
      if (block?.hasCapacity(1) !== true) {
        block = new GrowableBuffer(BLOCK_BYTES)
        this.#blocks.push(block)
      }
      const part = chunk.subarray(at, at + BLOCK_BYTES - block.bytes.length)
      block.add(part)
      at += part.length
    }
  }

  /** Removes and returns the oldest block, or undefined if the queue is empty. */
  shift(): Buffer | undefined {
    const bytes = this.#blocks.shift()?.bytes
    this.#sizeBytes -= bytes?.length ?? 0
    return bytes
  }
}
