// A minimal state machine that only counts commands, so that the benchmark measures only the library.
import type { StateMachine } from 'helios-raft'

export class Counter implements StateMachine<Uint8Array, number> {
  #count = 0

  readonly apply = (): number => {
    this.#count += 1
    return this.#count
  }

  async *snapshot(): AsyncGenerator<Uint8Array> {
    yield new TextEncoder().encode(String(this.#count))
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    let text = ''
    for await (const chunk of chunks) text += new TextDecoder().decode(chunk)
    this.#count = Number(text)
  }
}
