// The past of one named database in the model: its contents at each log index, and the changes that feeds must report.
import type { LogIndex } from '../../../../dist/core/types.js'
import { type Contents, type Edit, isIn, type KeyRange, type Pair, withWrites } from './level-model.js'

/** The contents from a log index on. */
export interface Version {
  readonly index: LogIndex
  readonly contents: Contents
}

/** What one log entry did to a database. */
export interface Change {
  readonly index: LogIndex
  /** The entry's last write to each key. */
  readonly writes: readonly Pair[]
  /** An upper bound on what the change counts toward the retention. */
  readonly sizeBytes: number
  readonly upload: CommittedUpload | null
}

export interface CommittedUpload {
  readonly id: LogIndex
  readonly partCount: number
  readonly sizeBytes: number
}

// Upper bounds on what a history stores for a change and for a write, besides keys and values.
const CHANGE_BYTES = 140
const WRITE_BYTES = 24

export class DatabaseModel {
  readonly changes: Change[] = []
  /** The keys that have expired, and whose deletion the feeds are still owed. */
  readonly expired: Set<string> = new Set()
  /** The index after which the history began, its size, and the least size that it has had; null until it begins. */
  history: { readonly after: LogIndex; readonly currentBytes: number; readonly leastBytes: number } | null = null
  /** The entry that extended the history backwards, and the cursors that it did so for. */
  #backfill: { readonly index: LogIndex; readonly cursors: readonly LogIndex[] } | null = null
  readonly #versions: Version[] = [{ index: 0, contents: new Map() }]

  get contents(): Contents {
    return (this.#versions.at(-1) as Version).contents
  }

  /** Returns the versions that are current at some index in `first..last`. */
  versionsIn({ first, last }: { readonly first: LogIndex; readonly last: LogIndex }): readonly Version[] {
    const from = this.#versions.findLastIndex(({ index }) => index <= first)
    return this.#versions.slice(from).filter(({ index }) => index <= last)
  }

  /** Returns the first change after `index` that touches a range, with only its writes in that range. */
  changeAfter(index: LogIndex, range: KeyRange = {}): Change | undefined {
    const isWanted = ([key]: Pair): boolean => isIn(range, key)
    const change = this.changes.find((each) => each.index > index && each.writes.some(isWanted))
    return change && { ...change, writes: change.writes.filter(isWanted) }
  }

  /** Whether the history must still hold every change after `index`, for a feed that was opened at `openedAt`. */
  retainsAfter(index: LogIndex, { openedAt }: { readonly openedAt: LogIndex }): boolean {
    const isBackfilled = this.#backfill?.cursors.includes(index) === true && this.#backfill.index <= openedAt
    if (this.history === null || (index < this.history.after && !isBackfilled)) return false
    // A backfill may begin with an empty change, which all real ones are newer than.
    const newer = this.changes.filter((change) => change.index > index).slice(index < this.history.after ? 0 : 1)
    return newer.reduce((sum, { sizeBytes }) => sum + sizeBytes, CHANGE_BYTES) < this.history.leastBytes
  }

  /** Only the first request to extend the history from its start is certain to take effect. */
  backfill(index: LogIndex, cursors: readonly LogIndex[]): void {
    if (cursors.at(-1) === this.history?.after) this.#backfill ??= { index, cursors }
  }

  /** Hides the keys whose time has come with the entry at `index`. */
  expire({ index, timestamp }: { readonly index: LogIndex; readonly timestamp: number }): void {
    const due: Edit[] = []
    for (const [key, { expiresAt }] of this.contents) if (expiresAt <= timestamp) due.push([key, null])
    for (const [key] of due) this.expired.add(key)
    if (due.length > 0) this.#setContents(index, withWrites(this.contents, due, timestamp))
  }

  /** Applies writes. Those of one log entry form one change. */
  write(
    { index, timestamp }: { readonly index: LogIndex; readonly timestamp: number },
    edits: readonly Edit[],
    upload: CommittedUpload | null = null,
  ): void {
    if (edits.length === 0) return
    for (const [key] of edits) this.expired.delete(key)
    this.#setContents(index, withWrites(this.contents, edits, timestamp))
    const earlier = this.changes.at(-1)?.index === index ? (this.changes.pop() as Change).writes : []
    const writes = [...new Map([...earlier, ...edits.map(([key, value]): Pair => [key, value])])]
    const writeBytes = writes.reduce((sum, [key, value]) => sum + WRITE_BYTES + key.length + (value?.length ?? 0), 0)
    this.changes.push({ index, writes, sizeBytes: CHANGE_BYTES + (upload?.sizeBytes ?? writeBytes), upload })
  }

  #setContents(index: LogIndex, contents: Contents): void {
    if (this.#versions.at(-1)?.index === index) this.#versions.pop()
    this.#versions.push({ index, contents })
  }
}
