// A node's LogStore on a simulated disk that keeps entries as objects, without encoding them. All its promises settle
// in simulated time.
import type { LogEntry, LogIndex } from '../../core/types.js'
import type { RaftError } from '../../base/errors.js'
import type { LogPosition, LogStore, LogWrite, RestoredLog } from '../../interfaces/log-store.js'
import type { ProcessGate } from '../world/process-gate.js'
import type { SimulationRandom } from '../base/prng.js'

/** The simulated disk's methods that `VirtualLogStore` uses. */
interface EntriesDisk {
  readonly lastIndex: LogIndex
  committed: LogPosition | undefined
  entryAt(index: LogIndex): LogEntry | undefined
  restored(): RestoredLog
  damageIn(first: LogIndex, last: LogIndex): RaftError | null
  damageFound(place: 'open' | 'read'): void
  begin(batch: LogWrite, settle: (error: Error | null) => void): void
  compact(index: LogIndex, isLazy: boolean): void
  later<T>(gate: ProcessGate, answer: () => T): Promise<T>
}

export class VirtualLogStore implements LogStore {
  readonly #disk: EntriesDisk
  readonly #random: SimulationRandom
  readonly #gate: ProcessGate

  constructor(disk: EntriesDisk, random: SimulationRandom, gate: ProcessGate) {
    this.#disk = disk
    this.#random = random
    this.#gate = gate
  }

  open(): Promise<RestoredLog> {
    return this.#later(() => {
      // On open, a real store checks only both ends of the log and a sample, so it may miss the corruption.
      const damage = this.#random.chance(0.5) ? this.#disk.damageIn(1, this.#disk.lastIndex) : null
      if (damage !== null) throw this.#damaged(damage, 'open')
      const { committed } = this.#disk
      return { ...this.#disk.restored(), ...(committed === undefined ? {} : { committed }) }
    })
  }

  write(batch: LogWrite): Promise<void> {
    this.#gate.effect()
    if (this.#gate.isDead) return new Promise(() => {})
    return new Promise((resolve, reject) => {
      this.#disk.begin(batch, (error) => {
        this.#gate.enter('disk', () => (error === null ? resolve() : reject(error)))
      })
    })
  }

  read(first: LogIndex, last: LogIndex, maxBytes: number): Promise<readonly LogEntry[]> {
    return this.#later(() => {
      const damage = this.#disk.damageIn(first, last)
      if (damage !== null) throw this.#damaged(damage, 'read')
      const entries: LogEntry[] = []
      let bytes = 0
      for (let index = first; index <= last && (entries.length === 0 || bytes <= maxBytes); index++) {
        const entry = this.#disk.entryAt(index)
        if (entry === undefined) break
        bytes += entry.data.length
        if (entries.length === 0 || bytes <= maxBytes) entries.push({ ...entry, data: entry.data.slice() })
      }
      return entries
    })
  }

  /**
   * Discards the entries up to `index`, either immediately or lazily, at random. A crash may cancel a lazy compaction.
   */
  compact(index: LogIndex): Promise<void> {
    this.#gate.effect()
    if (this.#gate.isDead) return new Promise(() => {})
    return this.#later(() => this.#disk.compact(index, this.#random.chance(0.5)))
  }

  /**
   * Records the commit position instantly. A lost write needs no separate simulation, because it has the same effect as
   * a crash just before this call.
   */
  async noteCommitted(position: LogPosition): Promise<void> {
    if (!this.#gate.isDead) this.#disk.committed = position
  }

  close(): Promise<void> {
    return this.#later(() => {})
  }

  #damaged(error: RaftError, place: 'open' | 'read'): RaftError {
    this.#disk.damageFound(place)
    return error
  }

  #later<T>(answer: () => T): Promise<T> {
    return this.#disk.later(this.#gate, answer)
  }
}
