// Reads the changes of one database in log order: recent ones from memory, and older ones from its history.
import type { LogIndex } from '../../core/types.js'
import { Queue } from '../../base/queue.js'
import { LevelError, notOpenError } from '../errors.js'
import { successor } from '../keys.js'
import { decodeHistoryRecord, type HistoryRecord, type RecordedUpload } from '../state/history.js'
import type { LevelStore } from '../state/level-store.js'
import { type Sealed, type Summary, valueOf } from '../state/records.js'
import { historyKey, partKey } from '../state/system-keys.js'
import { type Pair, writesIn } from '../write-command.js'
import { type Cursor, cursorOf } from './cursor.js'

export interface StoredChange extends Summary {
  readonly sizeBytes: number
  /** A batch with checksummed (`Sealed`) values, or the upload whose parts hold the writes. */
  readonly content: Buffer | RecordedUpload
}

const PAGE_CHANGES = 256
const ADVICE = 'read a snapshot, and continue after its cursor()'

/** The error for a feed whose next change is neither in memory nor in the history, or is too large. */
export class Gap extends LevelError {
  constructor(problem: string) {
    super('LEVEL_FEED_GAP', `${problem}: ${ADVICE}`)
  }
}

export class ChangeReader {
  /** The index up to which the changes have been returned. */
  position: LogIndex
  readonly #store: LevelStore
  readonly #database: string
  #page = new Queue<StoredChange>()

  constructor(store: LevelStore, database: string, position: LogIndex) {
    this.position = position
    this.#store = store
    this.#database = database
  }

  /** Whether `next` has yet to return some of the changes that were read from the history. */
  get hasPage(): boolean {
    return (this.#page.last?.index ?? 0) > this.position
  }

  /** Whether this node has applied no change after `position`. @throws LevelError LEVEL_DATABASE_NOT_OPEN */
  isAtHead(): boolean {
    const { changes, catalog, summary, isOpen } = this.#store
    if (!isOpen) throw notOpenError()
    const { history } = catalog.infoOf(this.#database)
    const isAtHead =
      this.position >= (history?.head.index ?? Number.POSITIVE_INFINITY) ||
      (this.position >= changes.floor.index && changes.firstAfter(this.position, this.#database) === undefined)
    if (isAtHead) this.position = Math.max(this.position, summary.index)
    return isAtHead
  }

  /** Returns the next change. Call it right after `isAtHead` has returned false. @throws LevelError */
  async next(): Promise<StoredChange> {
    const { changes, catalog } = this.#store
    const isRecent = this.position >= changes.floor.index
    const recent = isRecent ? changes.firstAfter(this.position, this.#database) : undefined
    const floor = catalog.infoOf(this.#database).history?.floor ?? Number.POSITIVE_INFINITY
    if (recent?.bytes === null && recent.index <= floor) throw new Gap(unrecordedText(recent.index))
    const change =
      recent === undefined || recent.bytes === null
        ? await this.#nextInHistory()
        : { index: recent.index, hash: recent.hash, content: recent.bytes, sizeBytes: recent.bytes.length }
    this.position = change.index
    return change
  }

  /**
   * Yields the writes of a change in slices of bounded size. The writes of an upload may repeat a key.
   * @param isWanted - returns whether to reassemble a value that is stored in chunks
   * @throws LevelError
   */
  async *slicesOf({ content, index }: StoredChange, isWanted: (key: string) => boolean): AsyncGenerator<Pair[]> {
    if (Buffer.isBuffer(content)) {
      return yield Array.from(writesIn(content), ([key, sealed]): Pair => [key, sealed && valueOf(sealed)])
    }
    let whole: Buffer | null = null
    for (let part = 0; part < content.partCount; part += 1) {
      const [sealed] = (await this.#store.getMany([partKey(content.id, part)])) as (Sealed | undefined)[]
      if (sealed === undefined) throw new Gap(`the change at index ${index} was evicted while it was being read`)
      const slice: Pair[] = []
      for (const [key, value, details] of writesIn(valueOf(sealed))) {
        if (value === null || details === undefined || value.length === details.sizeBytes) slice.push([key, value])
        else {
          if (details.offset === 0) whole = isWanted(key) ? Buffer.allocUnsafeSlow(details.sizeBytes) : null
          if (whole !== null && details.offset + value.copy(whole, details.offset) === whole.length) {
            slice.push([key, whole])
          }
        }
      }
      yield slice
    }
  }

  async #nextInHistory(): Promise<StoredChange> {
    while ((this.#page.first?.index ?? Number.POSITIVE_INFINITY) <= this.position) this.#page.shift()
    if (this.#page.size === 0) this.#page = new Queue(await this.#readPage())
    return this.#page.shift() as StoredChange
  }

  async #readPage(): Promise<HistoryRecord[]> {
    const database = this.#database
    const position = this.position
    const { changes, catalog } = this.#store
    const { history } = catalog.infoOf(database)
    if (history === null || position < history.floor) {
      const floor = history?.floor ?? Math.max(changes.floor.index, position + 1)
      throw new Gap(`this node holds the changes after index ${floor}, but not all after ${position}`)
    }
    const view = this.#store.view()
    try {
      // The next change is stored under the index of the previous one, which is the last key up to the position.
      const lt = successor(historyKey(database, position))
      const previous = await view.pages({ gte: historyKey(database, history.floor), lt, reverse: true }, 1).next()
      const gte = previous.done === true ? lt : (previous.value[0]?.[0] as string)
      const range = { gte, lt: historyKey(database, history.head.index), reverse: false }
      const page = await view.pages(range, PAGE_CHANGES).next()
      return page.done === true ? [] : page.value.map(([, sealed]) => decodeHistoryRecord(sealed))
    } finally {
      view.close()
    }
  }
}

/**
 * Checks that a cursor, which must not be ahead of this node, is a position in this cluster's log of changes.
 * @throws LevelError LEVEL_FEED_GAP
 */
export function checkCursor(store: LevelStore, database: string, { position, anchor }: Cursor): void {
  const { changes, catalog } = store
  if (changes.has(position)) return
  if (position.index < changes.floor.index) {
    const { history } = catalog.infoOf(database)
    // `ChangeReader.next` reports this gap.
    if (history === null || position.index < history.floor) return
    if (anchor.index === history.head.index && anchor.hash === history.head.hash) return
    const sealed = store.readRecord(historyKey(database, anchor.index))
    const next = sealed && decodeHistoryRecord(sealed)
    if (next !== undefined && next.previousHash === anchor.hash && next.index > position.index) return
  }
  const origin = 'it is from another cluster, state or database, or from before a backup was restored'
  throw new Gap(`no change has the cursor ${cursorOf(position, anchor)}, so ${origin}`)
}

function unrecordedText(index: LogIndex): string {
  const problem = `the large write at index ${index} is not in the database's history, which began later or is too short`
  return `${problem} (the option retentionBytes starts it with the database, and sets its size)`
}
