// An in-memory LogStore. Its content survives `close` and `open`, as across a node restart, but not the process.
// Browser-compatible, with no Node built-ins. Shares no memory with its caller (H96). Source: figure 2, "persistent
// state".
import type { HardState, LogEntry, LogIndex } from '../../core/types.js'
import { RaftError } from '../../base/errors.js'
import type {
  LogMarkers,
  LogPosition,
  LogStore,
  LogWrite,
  RestoredLog,
  StoreIdentity,
} from '../../interfaces/log-store.js'
import { EMPTY_SHAPE, type LogShape, restoredShape, shapeAfter, shapeCompacted } from '../log-shape.js'
import { MemoryMarkers } from './memory-markers.js'
import { memoryLogs } from '../../base/store-traits.js'

/** A log in memory, for tests, examples and browsers. A second `open` without `close` is RAFT_LOCKED (H85). */
export class MemoryLogStore implements LogStore {
  readonly markers: LogMarkers = new MemoryMarkers()
  #opened = false
  #hardState: HardState = { currentTerm: 0, votedFor: null }
  #identity: StoreIdentity | null = null
  #committed: LogPosition | null = null
  #shape: LogShape = EMPTY_SHAPE
  /** The entries of `baseIndex + 1..lastIndex`. */
  #entries: LogEntry[] = []

  /** Opens the store, which is allowed again after `close`. Rejects with RAFT_LOCKED if it is already open. */
  async open(): Promise<RestoredLog> {
    if (this.#opened) {
      throw new RaftError('RAFT_LOCKED', 'This MemoryLogStore is open already. Give each node a store of its own.')
    }
    this.#opened = true
    memoryLogs.add(this)
    return {
      ...restoredShape(this.#shape),
      hardState: { ...this.#hardState },
      configurations: this.#shape.configurations.map((index) => copy(this.#entryAt(index))),
      identity: this.#identity === null ? null : { ...this.#identity },
      ...(this.#committed === null ? {} : { committed: { ...this.#committed } }),
    }
  }

  /**
   * Applies a batch synchronously. Rejects with RAFT_INVARIANT, and changes nothing, if the batch doesn't fit the log.
   */
  async write(batch: LogWrite): Promise<void> {
    this.#requireOpen('write')
    const shape = shapeAfter(this.#shape, batch)
    const entries = copyTogether(batch.entries ?? [])
    if (batch.resetTo !== undefined) this.#entries = []
    const baseIndex = shape.baseIndex
    const [first] = entries
    if (first !== undefined) {
      this.#entries.length = first.index - baseIndex - 1
      for (const entry of entries) this.#entries.push(entry)
    }
    this.#shape = shape
    if (batch.hardState !== undefined) this.#hardState = { ...batch.hardState }
    if (batch.identity !== undefined) this.#identity = { ...batch.identity }
  }

  async read(first: LogIndex, last: LogIndex, maxBytes: number): Promise<readonly LogEntry[]> {
    this.#requireOpen('read')
    const { baseIndex, lastIndex } = this.#shape
    const found: LogEntry[] = []
    if (first <= baseIndex || first > lastIndex) return found
    let bytes = 0
    for (let index = first; index <= Math.min(last, lastIndex); index++) {
      const entry = this.#entryAt(index)
      bytes += entry.data.byteLength
      if (bytes > maxBytes && found.length > 0) break
      found.push(copy(entry))
    }
    return found
  }

  async compact(index: LogIndex): Promise<void> {
    this.#requireOpen('compact')
    const shape = shapeCompacted(this.#shape, index)
    this.#entries.splice(0, shape.baseIndex - this.#shape.baseIndex)
    this.#shape = shape
  }

  async noteCommitted({ index, term }: LogPosition): Promise<void> {
    this.#requireOpen('noteCommitted')
    this.#committed = { index, term }
  }

  async close(): Promise<void> {
    this.#opened = false
  }

  #entryAt(index: LogIndex): LogEntry {
    const entry = this.#entries[index - this.#shape.baseIndex - 1]
    if (entry === undefined) throw new RaftError('RAFT_CORRUPTION', `Entry ${index} is missing from a MemoryLogStore.`)
    return entry
  }

  #requireOpen(call: string): void {
    if (this.#opened) return
    throw new RaftError('RAFT_STOPPED', `${call} was called on a MemoryLogStore that is not open. Call open() first.`)
  }
}

/**
 * Copies all payloads into one buffer, because an allocation per entry would dominate the cost of a write. Entries that
 * are written together are also compacted at about the same time.
 */
function copyTogether(entries: readonly LogEntry[]): readonly LogEntry[] {
  let sizeBytes = 0
  for (const { data } of entries) sizeBytes += data.byteLength
  const bytes = new Uint8Array(sizeBytes)
  let offset = 0
  return entries.map(({ index, term, type, timestamp, data }) => {
    const first = offset
    offset += data.byteLength
    bytes.set(data, first)
    return { index, term, type, timestamp, data: bytes.subarray(first, offset) }
  })
}

function copy(entry: LogEntry): LogEntry {
  const { index, term, type, timestamp } = entry
  // Copy with `new Uint8Array`, because `slice()` on a Buffer returns a view, not a copy.
  return { index, term, type, timestamp, data: new Uint8Array(entry.data) }
}
