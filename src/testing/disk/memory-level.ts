// A database in memory that a LevelState reads as it reads LevelDB. It needs no timer and no I/O, so it runs in virtual
// time. It has only the read methods that a LevelState calls, and knows nothing about crashes.
import { AbstractIterator, AbstractLevel, AbstractSnapshot } from 'abstract-level'
import type { Database, Databases, Operation } from '../../abstract-level/state/database.js'

/**
 * The records of a database, sorted by key. A key has one character per byte, so that keys compare as in LevelDB. The
 * map is never modified, so keeping a reference is as good as a copy.
 */
export type Records = ReadonlyMap<string, Buffer>

interface ReadOptions {
  readonly snapshot?: MemorySnapshot | undefined
}

interface IteratorOptions extends ReadOptions, Partial<Record<'gt' | 'gte' | 'lt' | 'lte', Buffer>> {
  readonly reverse: boolean
}

export class MemoryLevel extends AbstractLevel<Buffer, string, Buffer> {
  records: Records

  constructor(records: Records) {
    const manifest = { encodings: { buffer: true }, seek: true, explicitSnapshots: true, getSync: true }
    super(manifest, { valueEncoding: 'buffer' })
    this.records = records
  }

  /** Returns a copy of the value, because the caller may change it. */
  _getSync(key: Buffer, { snapshot }: ReadOptions): Buffer | undefined {
    const value = (snapshot ?? this).records.get(key.toString('latin1'))
    return value && ownCopyOf(value)
  }

  async _getMany(keys: readonly Buffer[], options: ReadOptions): Promise<(Buffer | undefined)[]> {
    return keys.map((key) => this._getSync(key, options))
  }

  _snapshot(options: object): MemorySnapshot {
    return new MemorySnapshot(this.records, options)
  }

  _iterator(options: IteratorOptions): MemoryIterator {
    return new MemoryIterator(this, options)
  }
}

/** Returns the records after a batch of operations. */
export function withOperations(records: Records, operations: readonly Operation[]): Records {
  const next = new Map(records)
  for (const operation of operations) {
    const key = Buffer.from(operation.key).toString('latin1')
    // Copy the value, so that a later change to the caller's buffer doesn't reach the disk.
    if (operation.type === 'put') next.set(key, Buffer.from(operation.value))
    else next.delete(key)
  }
  return new Map([...next].sort(([one], [other]) => (one < other ? -1 : 1)))
}

/** Returns the databases of a LevelState, which may be reopened. Their writes take no time. */
export function memoryDatabases(): Databases {
  let current: MemoryLevel | undefined
  const open = async (records: Records = new Map()): Promise<Database> => {
    const level = new MemoryLevel(records)
    await level.open()
    const close = (): Promise<void> => level.close()
    const write = async (operations: readonly Operation[]): Promise<void> => {
      level.records = withOperations(level.records, operations)
    }
    return { reader: level, write, close, destroy: close }
  }
  const makeCurrent = async ({ reader }: Database): Promise<void> => {
    current = reader as MemoryLevel
  }
  const openCurrent = async (): Promise<Database> => {
    const database = await open(current?.records)
    await makeCurrent(database)
    return database
  }
  return { openCurrent, openNext: () => open(), openScratch: () => open(), makeCurrent }
}

/** As in classic-level, a value has an ArrayBuffer of its own. */
function ownCopyOf(value: Buffer): Buffer {
  return Buffer.from(new Uint8Array(value).buffer)
}

/** The declarations of abstract-level omit the constructor's parameter. */
const Snapshot: new (options: object) => AbstractSnapshot = AbstractSnapshot

class MemorySnapshot extends Snapshot {
  readonly records: Records

  constructor(records: Records, options: object) {
    super(options)
    this.records = records
  }
}

class MemoryIterator extends AbstractIterator<MemoryLevel, Buffer, Buffer> {
  /** The records in the range, in the order of iteration. */
  readonly #entries: readonly (readonly [string, Buffer])[]
  readonly #isInRange: (key: string) => boolean
  readonly #isReverse: boolean
  #position = 0

  constructor(level: MemoryLevel, options: IteratorOptions) {
    super(level, options)
    const [gt, gte, lt, lte] = [options.gt, options.gte, options.lt, options.lte].map((key) => key?.toString('latin1'))
    const isAbove = (key: string): boolean => (gte === undefined ? gt === undefined || key > gt : key >= gte)
    const isBelow = (key: string): boolean => (lte === undefined ? lt === undefined || key < lt : key <= lte)
    this.#isInRange = (key) => isAbove(key) && isBelow(key)
    this.#isReverse = options.reverse
    const entries = [...(options.snapshot ?? level).records].filter(([key]) => this.#isInRange(key))
    this.#entries = options.reverse ? entries.reverse() : entries
  }

  async _next(): Promise<Buffer[] | undefined> {
    return this.#take(1)[0]
  }

  async _nextv(size: number): Promise<Buffer[][]> {
    return this.#take(size)
  }

  /** As in classic-level, a target outside the range ends the iteration. */
  _seek(target: Buffer): void {
    const wanted = target.toString('latin1')
    const found = this.#entries.findIndex(([key]) => (this.#isReverse ? key <= wanted : key >= wanted))
    this.#position = found >= 0 && this.#isInRange(wanted) ? found : this.#entries.length
  }

  #take(count: number): Buffer[][] {
    const taken = this.#entries.slice(this.#position, this.#position + count)
    this.#position += taken.length
    return taken.map(([key, value]) => [Buffer.from(key, 'latin1'), ownCopyOf(value)])
  }
}
