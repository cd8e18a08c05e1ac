// One of the numbered databases: keys with their entries. Entries are never changed, only replaced, so a snapshot that holds them stays as
// it was (H52). A key has expired when expireAt ≤ log time, and is gone from that moment for every reader; its memory is freed later, in
// pieces, which is not observable.
import type { ByteString } from './byte-string.js'
import type { ChangeFollower } from './changes.js'
import { markOf } from './entry-mark.js'
import { type ExpiryBranch, ExpiryTree } from './expiry-tree.js'
import { type KeyPart, KeyTable } from './key-table.js'
import { type KvEntry, type MarkedEntry, NEVER } from './stored-value.js'
import { Totals } from './totals.js'

export class Database {
  readonly #table = new KeyTable()
  readonly #expiries = new ExpiryTree()
  readonly #totals = new Totals()
  /** Log time, ms since 1970. */
  #now: number
  /** Keys that have expired, and are still in the table unless they were written again. */
  #expired: ExpiryBranch[] = []
  /** What each key had before it was written, since `remember`. */
  #before: [key: ByteString, entry: MarkedEntry | null][] | null = null
  #follower: ChangeFollower | null = null

  constructor(now: number) {
    this.#now = now
  }

  /** Reports all changes from now on. */
  follow(follower: ChangeFollower): void {
    this.#follower = follower
  }

  get size(): number {
    return this.#totals.keys
  }

  get volatileCount(): number {
    return this.#expiries.size
  }

  /** Approximate memory used by its keys. */
  get bytes(): number {
    return this.#totals.bytes
  }

  /** The part of that memory that is on the heap. */
  get heapBytes(): number {
    return this.#totals.heapBytes
  }

  /** Of the marks of all entries, modulo 2^32. */
  get markSum(): number {
    return this.#totals.marks
  }

  /** When the next key expires, ms since 1970 by log time; null when nothing is volatile. */
  nextExpiry(): number | null {
    return this.#expiries.next()
  }

  get(key: ByteString): MarkedEntry | null {
    const entry = this.#table.get(key)
    return entry === undefined || entry.expireAt <= this.#now ? null : entry
  }

  /** Stores an entry; an entry that has expired already only removes the key. @param old - what the key has */
  put(key: ByteString, { value, expireAt, index }: KvEntry, old: MarkedEntry | null = this.get(key)): void {
    this.#before?.push([key, old])
    if (old !== null) this.#forget(key, old)
    if (expireAt <= this.#now) {
      this.#table.delete(key)
      if (old !== null) this.#follower?.changed({ type: 'delete', key })
      return
    }
    const entry = marked(key, { value, expireAt, index })
    this.#totals.count(1, key, value, entry.mark)
    if (expireAt !== NEVER) this.#expiries.add(key, entry, Totals.of(key, entry, entry.mark))
    // An expired entry would keep its place, which the order of a snapshot would show.
    if (old === null && this.#expired.length > 0) this.#table.delete(key)
    this.#table.set(key, entry)
    this.#follower?.changed({ type: 'put', key, entry })
  }

  delete(key: ByteString): boolean {
    const old = this.get(key)
    if (old === null) return false
    this.#before?.push([key, old])
    this.#forget(key, old)
    this.#table.delete(key)
    this.#follower?.changed({ type: 'delete', key })
    return true
  }

  /** From now on writes can be rolled back, until log time advances. */
  remember(): void {
    this.#before = []
  }

  /** @param isKept - whether what was written since `remember` stays */
  settle(isKept: boolean): void {
    const before = this.#before ?? []
    this.#before = null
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
      this.#follower?.changed({ type: 'expire', branch })
    }
    return count
  }

  /** Frees the memory of about `count` expired keys. Returns whether there are more. */
  sweep(count: number): boolean {
    for (let left = count; left > 0; ) {
      const branch = this.#expired.pop()
      if (branch === undefined) return false
      for (const child of branch.children ?? []) if (child !== undefined) this.#expired.push(child)
      for (const [i, key] of branch.names.entries())
        if (this.#table.get(key) === branch.items[i]) this.#table.delete(key)
      left -= branch.names.length
    }
    return this.#expired.length > 0
  }

  /** As it is now. Entries that have expired are among them. */
  capture(): readonly KeyPart[] {
    return this.#table.capture()
  }

  /** The keys with the hashes of that number, of `PARTS`. */
  *part(at: number): Generator<[ByteString, KvEntry]> {
    for (const item of this.#table.part(at) ?? []) if (item[1].expireAt > this.#now) yield item
  }

  #forget(key: ByteString, old: MarkedEntry): void {
    this.#totals.count(-1, key, old.value, old.mark)
    if (old.expireAt !== NEVER) this.#expiries.remove(key, old, Totals.of(key, old, old.mark))
  }
}

function marked(key: ByteString, entry: KvEntry): MarkedEntry {
  const { value, expireAt, index } = entry
  return { value, expireAt, index, mark: markOf(key, entry) }
}
