// Checks that a node follows the LogStore contract: no call after close, no close during a write, and no write after a
// failed one. Results are passed through unchanged.
import type { LogEntry, LogIndex } from '../../core/types.js'
import type {
  LogMarkers,
  LogPosition,
  LogStore,
  LogWrite,
  RestoredLog,
  StorePlace,
} from '../../interfaces/log-store.js'

interface StoreContract {
  readonly isWriting: () => boolean
  readonly sizeBytes: () => number
  readonly markers?: LogMarkers
  readonly storePlace?: StorePlace | undefined
  readonly onMisuse: (problem: string) => void
}

/** Wraps a node's LogStore and reports calls that violate the LogStore contract. */
export class ContractCheckingStore implements LogStore {
  readonly #inner: LogStore
  readonly #contract: StoreContract
  #isClosed = false
  #hasFailed = false

  constructor(inner: LogStore, contract: StoreContract) {
    this.#inner = inner
    this.#contract = contract
  }

  get sizeBytes(): number {
    return this.#contract.sizeBytes()
  }

  get markers(): LogMarkers | undefined {
    return this.#contract.markers
  }

  get storePlace(): StorePlace | undefined {
    return this.#contract.storePlace
  }

  open(): Promise<RestoredLog> {
    return this.#inner.open()
  }

  async write(batch: LogWrite): Promise<void> {
    this.#checkOpen('write')
    if (this.#hasFailed) this.#contract.onMisuse('write was called after a write had failed') // H78
    try {
      await this.#inner.write(batch)
    } catch (error) {
      this.#hasFailed = true
      throw error
    }
  }

  read(first: LogIndex, last: LogIndex, maxBytes: number): Promise<readonly LogEntry[]> {
    this.#checkOpen('read')
    return this.#inner.read(first, last, maxBytes)
  }

  compact(index: LogIndex): Promise<void> {
    this.#checkOpen('compact')
    return this.#inner.compact(index)
  }

  async noteCommitted(position: LogPosition): Promise<void> {
    this.#checkOpen('noteCommitted')
    await this.#inner.noteCommitted?.(position)
  }

  close(): Promise<void> {
    if (!this.#isClosed && this.#contract.isWriting()) this.#contract.onMisuse('close was called during a write')
    this.#isClosed = true
    return this.#inner.close()
  }

  #checkOpen(call: string): void {
    if (this.#isClosed) this.#contract.onMisuse(`${call} was called after close`)
  }
}
