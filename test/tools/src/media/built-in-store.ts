// Runs a built-in log store on a simulated disk. The store's real code does the reads and writes, and the restored
// state is compared with what the disk knows to be durable. Some simulator runs use this instead of plain entries.
import { isDeepStrictEqual } from 'node:util'
import type { LogEntry, LogIndex } from '../../../../dist/core/types.js'
import { isRaftError } from '../../../../dist/base/errors.js'
import type { LogPosition, LogStore, LogWrite, RestoredLog } from '../../../../dist/interfaces/log-store.js'
import { Serial } from '../../../../dist/stores/serial.js'
import type { MediumDisk, StoreHost } from '../../../../dist/testing/disk/medium.js'

/** A write that takes time on the disk, and may fail there. */
export interface MediumChange {
  /** Called when the whole write has reached the disk. */
  readonly commit: () => void
  /** Called if the write fails or is interrupted. It may leave part of the data on disk (a torn write). */
  readonly tear?: (() => void) | undefined
  /**
   * Whether the store issued this write for its own housekeeping, rather than to save a batch from the node.
   * @defaultValue false
   */
  readonly isBeside?: boolean | undefined
}

/** The interface through which a node's log store reads and writes the simulated disk. */
export interface MediumAccess {
  /** Settles after the read latency, or never if the process has died. */
  readonly later: <T>(answer: () => T) => Promise<T>
  /** Resolves with `answer()` without any simulated delay, or never if the process has died. */
  readonly now: <T>(answer: () => T) => Promise<T>
  readonly write: (change: MediumChange) => Promise<void>
  readonly disk: MediumDisk
}

/** Runs a built-in log store on a simulated disk. A new one is created each time the node starts. */
export class BuiltInStore implements LogStore {
  readonly #host: StoreHost
  readonly #inner: LogStore
  /** The batch being written; null while the store creates its initial records. */
  #batch: LogWrite | null = null
  /**
   * The latest write, tracked until the first `compact` or `noteCommitted` call, which waits for it. From that call on,
   * all three operations go through one queue.
   */
  #writing: Promise<void> | null = null
  #isSerialized = false
  readonly #serial = new Serial()
  /** Target index of the compaction in progress; 0 for none. */
  #compactTo: LogIndex = 0

  constructor(host: StoreHost, createStore: (access: MediumAccess) => LogStore) {
    this.#host = host
    const { disk, gate } = host
    const later = <T>(answer: () => T): Promise<T> => disk.later(gate, answer)
    const now = async <T>(answer: () => T): Promise<T> => (gate.isDead ? new Promise<T>(() => {}) : answer())
    this.#inner = createStore({ later, now, write: (change) => this.#change(change), disk })
  }

  async open(): Promise<RestoredLog> {
    const { disk, onMisuse } = this.#host
    const restored = await this.#watchDamage(this.#inner.open(), 'open')
    // Accept whichever commit position was restored, because a crash may lose recent ones. The checkers compare it with
    // the committed log separately.
    const { committed } = restored
    const due = { ...disk.restored(), ...(committed === undefined ? {} : { committed }) }
    // The comparison can be exact, because the simulated disk knows whether a write interrupted by the crash survived.
    if (!isDeepStrictEqual(restored, due)) onMisuse('the log store did not restore what was durable')
    return restored
  }

  write(batch: LogWrite): Promise<void> {
    if (this.#isSerialized) return this.#serial.run(() => this.#write(batch))
    this.#writing = this.#write(batch)
    return this.#writing
  }

  async #write(batch: LogWrite): Promise<void> {
    if (this.#host.gate.isDead) return new Promise(() => {})
    this.#batch = batch
    try {
      await this.#inner.write(batch)
    } catch (error) {
      // A truncation reads the batch record that it splits.
      if (isRaftError(error, 'RAFT_CORRUPTION') && this.#host.disk.isRotten) this.#host.disk.callFailed('damageAtRead')
      throw error
    }
  }

  read(first: LogIndex, last: LogIndex, maxBytes: number): Promise<readonly LogEntry[]> {
    return this.#watchDamage(this.#inner.read(first, last, maxBytes), 'read')
  }

  compact(index: LogIndex): Promise<void> {
    return this.#serialized(async () => {
      this.#compactTo = index
      try {
        await this.#inner.compact(index)
      } finally {
        this.#compactTo = 0
      }
    })
  }

  noteCommitted(position: LogPosition): Promise<void> {
    return this.#serialized(async () => await this.#inner.noteCommitted?.(position))
  }

  close(): Promise<void> {
    return this.#inner.close()
  }

  /**
   * Runs `work` in the same queue as log writes, so that each change to the stored data belongs to exactly one store
   * call.
   */
  #serialized(work: () => Promise<void>): Promise<void> {
    if (!this.#isSerialized) void this.#serial.run(async () => await this.#writing).catch(() => {})
    this.#isSerialized = true
    return this.#serial.run(() => (this.#host.gate.isDead ? new Promise(() => {}) : work()))
  }

  #change({ commit, tear, isBeside = false }: MediumChange): Promise<void> {
    const { disk, gate } = this.#host
    gate.effect()
    if (gate.isDead) return new Promise(() => {})
    const batch = isBeside ? {} : (this.#batch ?? {})
    if (!isBeside) this.#batch = null
    return new Promise((resolve, reject) => {
      const settle = (error: Error | null): void => {
        gate.enter('disk', () => (error === null ? resolve() : reject(error)))
      }
      const compactTo = isBeside ? 0 : this.#compactTo
      if (compactTo > 0) disk.willCompact(compactTo)
      const onCommit = (): void => {
        commit()
        if (compactTo > 0) disk.forget(compactTo)
      }
      disk.begin(batch, settle, { onCommit, onLost: tear })
    })
  }

  async #watchDamage<T>(reading: Promise<T>, place: 'open' | 'read'): Promise<T> {
    try {
      return await reading
    } catch (error) {
      if (isRaftError(error, 'RAFT_CORRUPTION') && this.#host.disk.isRotten) this.#host.disk.damageFound(place)
      throw error
    }
  }
}
