// A large key-value state machine that can change during a snapshot, used to measure the catch-up of a node that was
// down for long. State is kept in copy-on-write pages, so that neither a full copy nor the garbage collector distorts
// the results.
import type { StateMachine } from 'helios-raft'

const KEY_BYTES = 4
const KEYS_PER_PAGE = 256

/** A command is a four-byte key followed by a value. All values have the same size. */
export class KeyedState implements StateMachine<Uint8Array, number> {
  readonly concurrentSnapshots = true
  readonly #pages: Uint8Array[] = []
  /** Pages that the snapshot in progress has not read yet. */
  #held = new Set<Uint8Array>()

  /** Starts with `keys` keys, identical on every node. */
  constructor(keys = 0, valueBytes = 0) {
    for (let key = 0; key < keys; key += KEYS_PER_PAGE) {
      this.#pages.push(new Uint8Array(KEYS_PER_PAGE * valueBytes).fill(1))
    }
  }

  /** Returns a command that sets `key`. */
  static command(key: number, value: Uint8Array): Uint8Array {
    const command = new Uint8Array(KEY_BYTES + value.length)
    command.set(value, KEY_BYTES)
    new DataView(command.buffer).setUint32(0, key)
    return command
  }

  readonly apply = (command: Uint8Array): number => {
    const key = new DataView(command.buffer, command.byteOffset).getUint32(0)
    const value = command.subarray(KEY_BYTES)
    this.#writablePage(Math.floor(key / KEYS_PER_PAGE), value.length).set(value, (key % KEYS_PER_PAGE) * value.length)
    return key
  }

  snapshot(): AsyncIterable<Uint8Array> {
    const pages = this.#pages.slice()
    this.#held = new Set(pages)
    return this.#chunks(pages)
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    this.#pages.length = 0
    let bytes = Buffer.alloc(0)
    for await (const chunk of chunks) {
      bytes = Buffer.concat([bytes, chunk])
      while (bytes.length >= 4 && bytes.length >= 4 + bytes.readUInt32BE(0)) {
        const end = 4 + bytes.readUInt32BE(0)
        this.#pages.push(new Uint8Array(bytes.subarray(4, end)))
        bytes = bytes.subarray(end)
      }
    }
  }

  #writablePage(at: number, valueBytes: number): Uint8Array {
    const page = this.#pages[at]
    if (page !== undefined && !this.#held.has(page)) return page
    const own = page === undefined ? new Uint8Array(KEYS_PER_PAGE * valueBytes) : page.slice()
    this.#pages[at] = own
    return own
  }

  async *#chunks(pages: readonly Uint8Array[]): AsyncGenerator<Uint8Array> {
    const held = this.#held
    for (const page of pages) {
      const length = Buffer.alloc(4)
      length.writeUInt32BE(page.length)
      // Yield two chunks: concatenating them would allocate for each page, and garbage collection would dominate the
      // snapshot time.
      yield length
      yield page
      held.delete(page)
    }
  }
}
