// One numbered database: keys and their entries. Entries are immutable and only ever replaced, so a snapshot that
// references them is unaffected by later writes (H52). A key expires when expireAt ≤ log time, and is invisible to all
// readers from then on. Its memory is freed later and incrementally, which is not observable.
import type { ByteString } from './byte-string.js'
import type { ChangeListener } from './changes.js'
import { checksumOf } from './entry-checksum.js'
import { type ExpiryBranch, ExpiryTree } from './expiry-tree.js'
import { type KeyPart, KeyTable } from './key-table.js'
import { type KvEntry, type ChecksummedEntry, NEVER } from './stored-value.js'
import { Totals } from './totals.js'

export class Database {
  readonly #table = new KeyTable()
  readonly #expiries = new ExpiryTree()
  readonly #totals = new Totals()
  /** Log time, in ms since the Unix epoch. */
  #now: number
  /** Expired keys that are waiting to be swept. They are still in the table, unless they were overwritten. */
  #expired: ExpiryBranch[] = []
  /** Undo log: the previous entry of each key written since `remember`. */
  #undoLog: [key: ByteString, entry: ChecksummedEntry | null][] | null = null
  #listener: ChangeListener | null = null

  constructor(now: number) {
    this.#now = now
  }

  /** Reports all future changes to the given listener. */
  follow(listener: ChangeListener): void {
    this.#listener = listener
  }

  get size(): number {
    return this.#totals.keys
  }

  get volatileCount(): number {
    return this.#expiries.size
  }

  /** Approximate memory used by the keys of this database. */
  get bytes(): number {
    return this.#totals.bytes
  }

  /** The part of `bytes` that is on the JavaScript heap. */
  get heapBytes(): number {
    return this.#totals.heapBytes
  }

  /** Sum of the checksums of all entries, modulo 2^32. */
  get checksumSum(): number {
    return this.#totals.marks
  }

  /**
   * Returns the log time at which the next key expires, in ms since the Unix epoch, or null if no key has an expiry.
   */
  nextExpiry(): number | null {
    return this.#expiries.next()
  }

  get(key: ByteString): ChecksummedEntry | null {
    const entry = this.#table.get(key)
    return entry === undefined || entry.expireAt <= this.#now ? null : entry
  }

  /**
   * Stores an entry. If the entry has already expired, the key is removed instead.
   * @param old - the key's current entry
   */
  put(key: ByteString, { value, expireAt, index }: KvEntry, old: ChecksummedEntry | null = this.get(key)): void {
    this.#undoLog?.push([key, old])
    if (old !== null) this.#untrack(key, old)
    if (expireAt <= this.#now) {
      this.#table.delete(key)
      if (old !== null) this.#listener?.changed({ type: 'delete', key })
      return
    }
    const entry = withChecksum(key, { value, expireAt, index })
    this.#totals.count(1, key, value, entry.mark)
    if (expireAt !== NEVER) this.#expiries.add(key, entry, Totals.of(key, entry, entry.mark))
    // Delete any unswept expired entry first. Otherwise the key would keep its position in the map, which would show in
    // the order of a snapshot.
    if (old === null && this.#expired.length > 0) this.#table.delete(key)
    this.#table.set(key, entry)
    this.#listener?.changed({ type: 'put', key, entry })
  }

  delete(key: ByteString): boolean {
    const old = this.get(key)
    if (old === null) return false
    this.#undoLog?.push([key, old])
    this.#untrack(key, old)
    this.#table.delete(key)
    this.#listener?.changed({ type: 'delete', key })
    return true
  }

  /** Starts recording an undo log, so that writes can be rolled back. Valid until log time advances. */
  remember(): void {
    this.#undoLog = []
  }

  /**
   * Stops recording the undo log, and either keeps or rolls back the recorded writes.
   * @param isKept - whether to keep the writes
   */
  settle(isKept: boolean): void {
    const before = this.#undoLog ?? []
    this.#undoLog = null
    if (isKept) return
    for (const [key, entry] of before.reverse()) {
      if (entry === null) this.delete(key)
      else this.put(key, entry)
    }
  }

  /** Advances log time to `now`, expiring what is due. Returns how many keys expired. */
  advance(now: number): number {
    this.#now = now
    let count = 0
    for (const branch of this.#expiries.takeDue(now)) {
      count += branch.totals.keys
      this.#totals.subtract(branch.totals)
      this.#expired.push(branch)
      this.#listener?.changed({ type: 'expire', branch })
    }
    return count
  }

  /** Frees the memory of about `count` expired keys. Returns whether there are more. */
  sweep(count: number): boolean {
    for (let left = count; left > 0;) {
      const branch = this.#expired.pop()
      if (branch === undefined) return false
      for (const child of branch.children ?? []) if (child !== undefined) this.#expired.push(child)
      for (const [i, key] of branch.names.entries()) {
        if (this.#table.get(key) === branch.items[i]) this.#table.delete(key)
      }
      left -= branch.names.length
    }
    return this.#expired.length > 0
  }

  /** Returns a point-in-time view of the table. It may include expired entries. */
  capture(): readonly KeyPart[] {
    return this.#table.capture()
  }

  /** Yields the unexpired keys of one of the `PARTS` hash partitions. */
  *part(at: number): Generator<[ByteString, KvEntry]> {
    for (const item of this.#table.part(at) ?? []) if (item[1].expireAt > this.#now) yield item
  }

  #untrack(key: ByteString, old: ChecksummedEntry): void {
    this.#totals.count(-1, key, old.value, old.mark)
    if (old.expireAt !== NEVER) this.#expiries.remove(key, old, Totals.of(key, old, old.mark))
  }
}

function withChecksum(key: ByteString, entry: KvEntry): ChecksummedEntry {
  const { value, expireAt, index } = entry
  return { value, expireAt, index, mark: checksumOf(key, entry) }
}
