// The reads and writes of one log entry. The writes take effect atomically at the end, so no reader sees a partial
// result, and the entry can be run again if a read failed for lack of file descriptors.
import { refuse } from '../../option-checks.js'
import { ignore } from '../../node/platform/promises.js'
import type { Range } from '../keys.js'
import type { Writes } from './change-log.js'
import type { LevelStore } from './level-store.js'
import { seal, type Sealed, valueOf } from './records.js'
import type { Entry } from './verified-reads.js'
import { WriteBuffer } from './write-buffer.js'

export class Transaction {
  readonly #store: LevelStore
  readonly #writes = new Map<string, Sealed | null>()
  /** The transaction's writes in sorted form; null until the first range read needs them. */
  #buffer: WriteBuffer | null = null
  #failure: { readonly error: unknown } | null = null
  #hasEnded = false

  constructor(store: LevelStore) {
    this.#store = store
  }

  /** Returns a key's value, including this transaction's writes. The caller must not modify the result. */
  get(key: string): Buffer | undefined {
    this.#checkActive()
    try {
      const sealed = this.#writes.has(key) ? this.#writes.get(key) : this.#store.getSync(key)
      return sealed === undefined || sealed === null ? undefined : valueOf(sealed)
    } catch (error) {
      return this.#fail(error)
    }
  }

  /** Records a write in the transaction. @param value - null deletes the key */
  set(key: string, value: Uint8Array | null): void {
    this.#checkActive()
    const sealed = value === null ? null : seal(key, value)
    this.#writes.set(key, sealed)
    this.#buffer?.set(key, sealed)
  }

  entries(range: Range, limit: number): Promise<readonly Entry[]> {
    this.#checkActive()
    const entries = this.#read(range, limit).catch((error: unknown) => this.#fail(error))
    // Avoid an unhandled rejection if the application throws before it awaits the read.
    entries.catch(ignore)
    return entries
  }

  /**
   * Ends the transaction and returns its writes.
   * @throws the error of a failed read, even if the application caught it. The same read succeeded on the other nodes,
   * so continuing would make the replicas diverge.
   */
  end(): Writes {
    this.#hasEnded = true
    if (this.#failure !== null) throw this.#failure.error
    return this.#writes
  }

  async #read(range: Range, limit: number): Promise<readonly Entry[]> {
    if (this.#buffer === null) {
      this.#buffer = new WriteBuffer()
      for (const [key, sealed] of this.#writes) this.#buffer.set(key, sealed)
    }
    const view = this.#store.view(range, this.#buffer)
    try {
      const pages: (readonly Entry[])[] = []
      for await (const page of view.pages(range, limit)) pages.push(page)
      return pages.flat()
    } finally {
      view.close()
    }
  }

  #fail(error: unknown): never {
    this.#failure ??= { error }
    throw error
  }

  #checkActive(): void {
    if (this.#hasEnded)
      refuse('the transaction has ended: use it only until `execute` returns, and await what `execute` starts')
  }
}
