// One of the two databases that level-comparison.ts compares. Records its events and hook calls.

/** Any database, sublevel, iterator or batch. The calls include invalid ones, which no precise type allows. */
export type Loose = any

export interface Encodings {
  readonly keyEncoding: Loose
  readonly valueEncoding: Loose
}

/** The database and its sublevels: the position of each one's parent, and its name. */
export const LEVELS = [null, [0, 'one'], [0, 'two'], [1, 'inner'], [3, ['deep', 'er']]] as const
/** The sublevel to which the hooks add operations. */
const INDEX = 2

/** One of the two databases, with what the calls have opened. */
export class Side {
  readonly levels: Loose[] = []
  readonly iterators: Loose[] = []
  readonly snapshots: Loose[] = []
  readonly batches: Loose[] = []
  /** The events and hook calls of the current call. */
  readonly seen: unknown[] = []
  readonly hooks: Loose[]
  #lent: Uint8Array[] = []

  constructor(db: Loose, encodings: readonly Encodings[]) {
    for (const [at, level] of LEVELS.entries()) {
      this.levels.push(level === null ? db : this.levels[level[0]].sublevel(level[1], encodings[at]))
    }
    this.hooks = this.levels.map((_, at) => (operation: Loose, batch: Loose) => {
      this.seen.push(['prewrite', at, operation.type, asBytes(operation.key), asBytes(operation.value)])
      if (asBytes(operation.key) === asBytes('ab') && operation.type === 'del') throw new Error('the hook refuses')
      if (operation.type === 'del' || at === INDEX) return
      const entry = { key: `hook ${at}`, value: String(at) }
      batch.add({ type: 'put', sublevel: this.levels[INDEX], keyEncoding: 'utf8', valueEncoding: 'utf8', ...entry })
    })
    for (const [at, level] of this.levels.entries()) {
      level.on('write', (operations: Loose[]) => this.seen.push(['write', at, operations.map(summaryOf)]))
      for (const event of ['clear', 'closing', 'closed']) level.on(event, () => this.seen.push([event, at]))
    }
  }

  /** Writes the key that keeps the database from being empty. */
  async keepKey(): Promise<void> {
    await this.levels[0].put('"kept"', '"kept"', { keyEncoding: 'utf8', valueEncoding: 'utf8' })
  }

  /** Returns a copy of `data` for a call, to be overwritten by `reuseBuffers`. */
  lend(data: unknown): unknown {
    if (!(data instanceof Uint8Array)) return data
    const copy = Uint8Array.prototype.slice.call(data)
    this.#lent.push(copy)
    return copy
  }

  /** Overwrites the buffers that the call was given, as soon as it has returned. */
  reuseBuffers<T>(result: T): T {
    for (const bytes of this.#lent.splice(0)) bytes.fill(0x55)
    return result
  }
}

function summaryOf({ type, key, value, encodedKey, encodedValue }: Loose): unknown {
  return [type, ...[key, value, encodedKey, encodedValue].map(asBytes)]
}

function asBytes(data: unknown): unknown {
  return typeof data === 'string' || data instanceof Uint8Array ? Buffer.from(data).toString('hex') : data
}
