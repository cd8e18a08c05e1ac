// The databases of one LevelState on a simulated disk. Only the current database survives a crash. A write takes time
// and is atomic; an interrupted or failed write may or may not have reached the disk.
import type { Database, Databases, Operation, Reader } from '../../abstract-level/state/database.js'
import type { SimulationRandom } from '../base/prng.js'
import type { ProcessGate } from '../world/process-gate.js'
import type { Timeline } from '../world/timeline.js'
import { MemoryLevel, type Records, withOperations } from './memory-level.js'
import type { VirtualDisk } from './virtual-disk.js'

/** The kinds of writes. The kind `switch` replaces the current database with a restored database. */
export type WriteKind = 'commit' | 'restore' | 'restoreCommit' | 'switch'

export interface VirtualDatabasesOptions {
  readonly disk: VirtualDisk
  readonly timeline: Timeline
  readonly random: SimulationRandom
  /** Increments a coverage counter. */
  readonly count: (bucket: string) => void
  /** The maximum duration of a write, as a multiple of the duration of a log write. @defaultValue 1 */
  readonly commitWrites?: number
  /** Fraction of the reads that let other events happen before they return. @defaultValue 0 */
  readonly slowReadRatio?: number
  /** Called when a write begins, with the write's duration. */
  readonly onWrite?: (kind: WriteKind, durationMs: number) => void
  /** Returns the operations that an interrupted write stores, for a seeded bug. @defaultValue all of them */
  readonly tear?: ((operations: readonly Operation[]) => readonly Operation[]) | undefined
  /** Whether a restart finds the database that a restore has replaced, for a seeded bug. @defaultValue false */
  readonly losesSwitch?: boolean
  /** Wraps each database that is opened. */
  readonly wrap?: (database: Database) => Database
}

interface PendingWrite {
  readonly kind: WriteKind
  /** Makes the write durable. */
  readonly land: (isInterrupted: boolean) => void
  readonly settle: (error: Error | null) => void
}

export class VirtualDatabases {
  /** The databases that the running process has open. */
  readonly open: Set<Database> = new Set()
  /** Whether the running process has restored a database that is not the current one yet. Set by the caller. */
  isRestored = false
  readonly #options: VirtualDatabasesOptions
  readonly #pending = new Set<PendingWrite>()
  /** The durable records of the current database. */
  #stored: Records = new Map()
  #commitWrites: number

  constructor(options: VirtualDatabasesOptions) {
    this.#options = options
    this.#commitWrites = options.commitWrites ?? 1
  }

  get isCommitting(): boolean {
    return this.#pending.size > 0
  }

  /** Returns the databases as one incarnation sees them. */
  attach(gate: ProcessGate): Databases {
    const { tear, losesSwitch = false } = this.#options
    const durable = new Map<Database, Records>()
    let current: Database | null = null
    const open = async (initial: Records): Promise<Database> => {
      const database = await this.#open(gate, initial, async (level, operations) => {
        const kind = database === current ? 'commit' : this.isRestored ? 'restoreCommit' : 'restore'
        await this.#write(gate, kind, (isInterrupted) => {
          const kept = isInterrupted ? (tear?.(operations) ?? operations) : operations
          durable.set(database, withOperations(level.records, kept))
          if (database === current) this.#stored = durable.get(database) as Records
        })
        level.records = durable.get(database) as Records
      })
      durable.set(database, initial)
      return database
    }
    const makeCurrent = async (database: Database): Promise<void> => {
      await this.#write(gate, 'switch', () => {
        if (losesSwitch) return
        current = database
        this.#stored = durable.get(database) as Records
      })
      this.isRestored = false
    }
    return {
      openCurrent: async () => (current = await open(this.#stored)),
      openNext: () => open(new Map()),
      openScratch: () => this.#openScratch(gate),
      makeCurrent,
    }
  }

  crash(): void {
    const { count } = this.#options
    if (this.isRestored && !this.isCommitting) count('crash.afterRestore')
    for (const write of this.#pending) count(`crash.${write.kind}.${this.#maybeLand(write) ? 'kept' : 'lost'}`)
    this.#pending.clear()
    this.open.clear()
    this.isRestored = false
  }

  calm(): void {
    this.#commitWrites = 1
    for (const write of this.#pending) this.#finishInTime(write)
  }

  copy(): Records {
    return this.#stored
  }

  /** Replaces the durable records with the result of `copy`, or wipes them. */
  replaceBy(copy: unknown): void {
    this.crash()
    if (this.#stored.size > 0) this.#options.count(copy === undefined ? 'wiped' : 'putBack')
    this.#stored = (copy as Records | undefined) ?? new Map()
  }

  async #openScratch(gate: ProcessGate): Promise<Database> {
    const database = await this.#open(gate, new Map(), async (level, operations) => {
      await this.#afterRead(gate, null)
      level.records = withOperations(level.records, operations)
      this.#options.count('undoSaved')
    })
    return await this.#afterRead(gate, database)
  }

  async #open(
    gate: ProcessGate,
    initial: Records,
    store: (level: MemoryLevel, operations: readonly Operation[]) => Promise<void>,
  ): Promise<Database> {
    const level = new MemoryLevel(initial)
    await level.open()
    const close = (): Promise<void> => level.close().then(() => void this.open.delete(database))
    const write = async (operations: readonly Operation[]): Promise<void> => {
      await store(level, operations)
      // LevelDB makes a write visible to readers before it reports the write as done.
      await this.#afterRead(gate, null)
    }
    const plain = { reader: this.#readerOf(level, gate), write, close, destroy: close }
    const database: Database = this.#options.wrap?.(plain) ?? plain
    if (!gate.isDead) this.open.add(database)
    return database
  }

  #readerOf(level: MemoryLevel, gate: ProcessGate): Reader {
    const getMany = async (keys: string[], options = {}): Promise<unknown> =>
      this.#afterRead(gate, await level.getMany(keys, options))
    return {
      getSync: level.getSync.bind(level),
      getMany: getMany as Reader['getMany'],
      snapshot: () => level.snapshot(),
      iterator: (options) => {
        const iterator = level.iterator(options)
        const nextv = iterator.nextv.bind(iterator)
        iterator.nextv = async (size: number) => this.#afterRead(gate, await nextv(size))
        return iterator
      },
    }
  }

  /** Returns the result of a read, sometimes after a delay in which other events can happen. */
  #afterRead<T>(gate: ProcessGate, result: T): T | Promise<T> {
    const { disk, timeline, random, slowReadRatio = 0 } = this.#options
    if (!random.chance(slowReadRatio)) return result
    const delayMs = random.between(0, disk.speed.writeMs[1])
    return new Promise((resolve) => timeline.after(delayMs, () => gate.enter('disk', () => resolve(result))))
  }

  /** Simulates a write to the disk. The promise never settles if the process dies first. */
  #write(gate: ProcessGate, kind: WriteKind, land: PendingWrite['land']): Promise<void> {
    const { disk, count, onWrite } = this.#options
    gate.effect()
    return new Promise((resolve, reject) => {
      if (gate.isDead) return
      const settle = (error: Error | null): void =>
        gate.enter('disk', () => {
          if (error === null) return resolve()
          count(`failedWrite.${kind}`)
          disk.callFailed('failedCommit')
          reject(error)
        })
      const write = { kind, land, settle }
      this.#pending.add(write)
      const durationMs = this.#finishInTime(write)
      onWrite?.(kind, durationMs)
    })
  }

  /** Schedules the end of a write, and returns the write's duration in ms. */
  #finishInTime(write: PendingWrite): number {
    const { disk, timeline, random } = this.#options
    const delayMs = random.between(...disk.speed.writeMs) * random.between(1, this.#commitWrites)
    timeline.after(delayMs, () => this.#finish(write))
    return delayMs
  }

  #finish(write: PendingWrite): void {
    if (!this.#pending.has(write)) return
    const { disk } = this.#options
    const outcome = disk.nextWriteOutcome()
    if (outcome === 'hung') return disk.wasHit('hungCommit')
    this.#pending.delete(write)
    if (outcome === 'done') write.land(false)
    else if (outcome === 'failed') this.#maybeLand(write)
    write.settle(
      outcome === 'done' ? null : new Error(outcome === 'full' ? 'no space left (ENOSPC)' : 'fsync failed (EIO)'),
    )
  }

  #maybeLand(write: PendingWrite): boolean {
    const lands = this.#options.random.chance(0.5)
    if (lands) write.land(true)
    return lands
  }
}
