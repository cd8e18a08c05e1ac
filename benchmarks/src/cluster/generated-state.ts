// A state machine with a large snapshot and no state in memory, so that any growth in memory use is caused by the
// library. It generates each snapshot chunk on demand, and checks and discards each chunk that it restores.
import type { StateMachine } from 'helios-raft'

const CHUNK_BYTES = 64 * 1024

/** A state machine whose only state is the size of its snapshot in bytes, which each command sets. */
export class GeneratedState implements StateMachine<number, void> {
  sizeBytes = 0

  readonly apply = (sizeBytes: number): void => {
    this.sizeBytes = sizeBytes
  }

  async *snapshot(): AsyncGenerator<Uint8Array> {
    const { sizeBytes } = this
    // Fill the chunks, because pages that were never written to don't count as resident.
    for (let offset = 0; offset < sizeBytes; offset += CHUNK_BYTES) {
      yield new Uint8Array(Math.min(CHUNK_BYTES, sizeBytes - offset)).fill(byteAt(offset))
    }
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    let offset = 0
    for await (const chunk of chunks) {
      if (chunk.length > 0 && chunk[0] !== byteAt(offset)) throw new Error(`byte ${offset} of the snapshot is wrong`)
      offset += chunk.length
    }
    this.sizeBytes = offset
  }
}

function byteAt(offset: number): number {
  return 1 + (Math.floor(offset / CHUNK_BYTES) % 251)
}
