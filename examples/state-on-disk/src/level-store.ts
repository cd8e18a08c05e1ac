// Keys and values on LevelDB, for a state machine with a `disk`. Changes gather in a buffer, and each commit writes them
// with its receipt as one batch.
import { crc32 } from 'node:zlib'
import { RaftError, type StateCommit, type StateDisk, type StateOpenContext } from 'helios-raft'
import { type Change, checkBatches, writeBatch } from './level-batches.js'
import { type Database, destroy, makeCurrent, openCurrent, openNext, syncFolder } from './level-folders.js'
import { decodeRecords, encodeRecords } from './records.js'

/** The last change of each key, by the key's bytes in Latin-1. */
type Changes = Map<string, Change>

/** The state at one index, however late it is read. Its reads fail once a restore has replaced the state. */
export interface LevelView {
  get(key: string): Promise<Buffer | undefined>
  close(): Promise<void>
}

const DATA = { gte: Buffer.from('d'), lt: Buffer.from('e') }
const RECEIPTS = { gte: Buffer.from('r'), lt: Buffer.from('s') }
/** A snapshot is read, and a restore is written, in pieces of at most this size, plus one record. */
const PIECE = { records: 4096, bytes: 1 << 20 }

export class LevelStore {
  #db!: Database
  /** The state of the last commit, from a restore until the next commit. */
  #replaced: Database | undefined
  #changes: Changes = new Map()
  /** What the running commit is writing. */
  #committing: Changes = new Map()
  #receiptKeys: Buffer[] = []
  #reportCorruption!: StateOpenContext['reportCorruption']

  readonly disk: StateDisk = {
    open: (context) => this.#open(context),
    commit: (commit) => this.#commit(commit),
    close: () => this.#close(),
  }

  /** Sees uncommitted changes too. Don't modify the result. */
  get(name: string): Buffer | undefined {
    const key = dataKey(name)
    const change = this.#changes.get(idOf(key)) ?? this.#committing.get(idOf(key))
    try {
      return unseal(key, change === undefined ? this.#db.getSync(key) : valueOf(change))
    } catch (error) {
      return this.#report(error)
    }
  }

  put(name: string, value: Uint8Array): void {
    const key = dataKey(name)
    this.#changes.set(idOf(key), { type: 'put', key, value: seal(key, value) })
  }

  delete(name: string): void {
    const key = dataKey(name)
    this.#changes.set(idOf(key), { type: 'del', key })
  }

  /** Pins the present state, for reads that shouldn't hold up `apply`. Copies the buffer. Close it afterwards. */
  view(): LevelView {
    const db = this.#db
    const snapshot = db.snapshot()
    const changes = new Map([...this.#committing, ...this.#changes])
    const read = async (key: Buffer) => {
      const change = changes.get(idOf(key))
      return unseal(key, change === undefined ? await db.get(key, { snapshot }) : valueOf(change))
    }
    return { get: (name) => read(dataKey(name)).catch((error) => this.#report(error)), close: () => snapshot.close() }
  }

  /** The node has committed everything by now, and an iterator doesn't see later commits. */
  async *snapshot(): AsyncGenerator<Uint8Array> {
    const iterator = this.#db.iterator({ ...DATA, highWaterMarkBytes: PIECE.bytes })
    try {
      for (let page; (page = await iterator.nextv(PIECE.records)).length > 0; ) {
        for (const [key, stored] of page) unseal(key, stored)
        yield encodeRecords(page)
      }
    } finally {
      await iterator.close()
    }
  }

  /** Fills a new database. The next commit makes it the current one; until then a crash leaves the old state. */
  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const next = await openNext(this.#db)
    try {
      await fill(next, chunks)
    } catch (error) {
      await destroy(next)
      throw error
    }
    this.#replaced = this.#db
    this.#db = next
    this.#changes = new Map()
    this.#receiptKeys = []
  }

  async #open({ folder, reportCorruption }: StateOpenContext): Promise<Uint8Array[]> {
    if (folder === undefined) throw new Error('a LevelStore needs a storage with a directory, such as walStorage')
    this.#reportCorruption = reportCorruption
    this.#db = await openCurrent(folder)
    await checkBatches(this.#db)
    const receipts = await this.#db.iterator(RECEIPTS).all()
    this.#receiptKeys = receipts.map(([key]) => key)
    return receipts.map(([, receipt]) => receipt)
  }

  async #commit({ index, receipt, keepAfter }: StateCommit): Promise<void> {
    // Before the first `await`: what is applied from now on belongs to the next commit.
    this.#committing = this.#changes
    this.#changes = new Map()
    const batch = [...this.#committing.values()]
    this.#receiptKeys.push(receiptKey(index))
    const kept = this.#receiptKeys.findIndex((key) => key.compare(receiptKey(keepAfter)) > 0)
    for (const key of this.#receiptKeys.splice(0, kept)) batch.push({ type: 'del', key })
    batch.push({ type: 'put', key: receiptKey(index), value: Buffer.from(receipt) })
    await writeBatch(this.#db, batch)
    // The batch may have begun a new journal, whose name LevelDB doesn't sync.
    await syncFolder(this.#db.location)
    this.#committing = new Map()
    if (this.#replaced === undefined) return
    await makeCurrent(this.#db)
    await destroy(this.#replaced)
    this.#replaced = undefined
  }

  async #close(): Promise<void> {
    const databases: (Database | undefined)[] = [this.#db, this.#replaced]
    this.#replaced = undefined
    this.#changes = new Map()
    this.#committing = new Map()
    for (const db of databases) await db?.close()
  }

  /** The node sees the errors of `apply`, but not those of a query. */
  #report(error: unknown): never {
    const { code } = error as { code?: string }
    if (code === 'RAFT_CORRUPTION' || code === 'LEVEL_CORRUPTION') this.#reportCorruption(error)
    throw error
  }
}

async function fill(db: Database, chunks: AsyncIterable<Uint8Array>): Promise<void> {
  // Arrays, because a chained batch keeps its native memory until it is garbage collected.
  let batch: Change[] = []
  let bytes = 0
  for await (const [key, value] of decodeRecords(chunks)) {
    batch.push({ type: 'put', key, value })
    bytes += key.length + value.length
    if (batch.length < PIECE.records && bytes < PIECE.bytes) continue
    await writeBatch(db, batch)
    batch = []
    bytes = 0
  }
  await writeBatch(db, batch)
}

const dataKey = (name: string): Buffer => Buffer.from(`d${name}`)
const receiptKey = (index: number): Buffer => Buffer.from(`r${String(index).padStart(16, '0')}`)
/** Not the name itself: two names with lone surrogates can have the same UTF-8. */
const idOf = (key: Buffer): string => key.toString('latin1')
const valueOf = (change: Change): Buffer | undefined => (change.type === 'put' ? change.value : undefined)

/** Prepends a checksum. classic-level verifies none when it reads, and a wrong value would spread with a snapshot. */
function seal(key: Buffer, value: Uint8Array): Buffer {
  const stored = Buffer.allocUnsafe(4 + value.length)
  stored.set(value, 4)
  stored.writeUInt32BE(crc32(stored.subarray(4), crc32(key)))
  return stored
}

function unseal(key: Buffer, stored: Buffer | undefined): Buffer | undefined {
  if (stored === undefined) return undefined
  const value = stored.subarray(4)
  if (stored.length >= 4 && stored.readUInt32BE() === crc32(value, crc32(key))) return value
  throw new RaftError('RAFT_CORRUPTION', 'a value in LevelDB fails its checksum')
}
