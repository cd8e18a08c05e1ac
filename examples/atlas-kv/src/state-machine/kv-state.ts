// The replicated data: sixteen databases and their shared log time. It reads no clock. Log entries advance log time,
// which determines what has expired, so keys expire at the same log index on every replica (H74).
import type { ByteString } from './byte-string.js'
import type { ChangeListener } from './changes.js'
import { Database } from './database.js'
import type { KvEntry } from './stored-value.js'

/** Number of databases. SELECT accepts 0 to 15. */
export const DATABASES = 16

export class KvState {
  #databases: Database[] = []
  #logTime = 0
  #expiredKeys = 0
  #listener: ChangeListener | null = null

  constructor() {
    this.flushAll()
  }

  get logTime(): number {
    return this.#logTime
  }

  /** Number of keys that have expired since this node loaded the state. Not replicated. */
  get expiredKeys(): number {
    return this.#expiredKeys
  }

  /** All databases, indexed by number. */
  get databases(): readonly Database[] {
    return this.#databases
  }

  /** A digest that is equal for equal data at the same log time, and almost always differs for different data. */
  get digest(): string {
    const { size, volatileCount, checksumSum } = this.database(0)
    // This part keeps the format of version 1, which had only one database.
    const first = `${size}/${volatileCount}/${this.#logTime}/${checksumSum}`
    let others = 0
    for (const [number, { size: keys, checksumSum: marks }] of this.#databases.entries()) {
      if (number > 0 && keys > 0) others = (others + Math.imul(marks ^ keys, 2 * number + 1)) >>> 0
    }
    return others === 0 ? first : `${first}/${others}`
  }

  /** Number of keys in database 0. */
  get size(): number {
    return this.database(0).size
  }

  /** Approximate memory used by all keys. */
  get bytes(): number {
    let sum = 0
    for (const database of this.#databases) sum += database.bytes
    return sum
  }

  /** The part of `bytes` that is on the JavaScript heap. */
  get heapBytes(): number {
    let sum = 0
    for (const database of this.#databases) sum += database.heapBytes
    return sum
  }

  database(number: number): Database {
    const database = this.#databases[number]
    if (database === undefined) throw new RangeError(`there is no database ${number}`)
    return database
  }

  /** Returns a key's entry in database 0. */
  get(key: ByteString): KvEntry | null {
    return this.database(0).get(key)
  }

  /**
   * Returns the log time at which the next key expires, in ms since the Unix epoch, or null if no key has an expiry.
   */
  nextExpiry(): number | null {
    let next: number | null = null
    for (const database of this.#databases) {
      const expiry = database.volatileCount === 0 ? null : database.nextExpiry()
      if (expiry !== null && (next === null || expiry < next)) next = expiry
    }
    return next
  }

  /** Advances log time and expires the keys that are due. Log time never moves backward (H127). */
  advance(timestamp: number): void {
    if (timestamp <= this.#logTime) return
    // Round down to whole milliseconds, because expiries and snapshots store no fractions.
    this.#logTime = Math.floor(timestamp)
    for (const database of this.#databases) this.#expiredKeys += database.advance(this.#logTime)
  }

  /** Frees the memory of about `count` expired keys. Returns whether there are more. */
  sweep(count: number): boolean {
    let isLeft = false
    for (const database of this.#databases) if (database.sweep(count)) isLeft = true
    return isLeft
  }

  /**
   * Calls `run`, and rolls back all its writes unless `isKept` accepts the result. Used for work that may exceed a
   * limit.
   */
  attempt<Result>(run: () => Result, isKept: (result: Result) => boolean): Result {
    const databases = [...this.#databases]
    const changes = this.#listener?.changes ?? 0
    for (const database of databases) database.remember()
    const result = run()
    const stays = isKept(result)
    for (const database of databases) database.settle(stays)
    if (!stays) {
      this.#databases = databases
      this.#listener?.takeBack(changes)
    }
    return result
  }

  /** Reports all future changes in database 0 to the given listener. */
  follow(listener: ChangeListener): void {
    this.#listener = listener
    this.database(0).follow(listener)
  }

  /** Deletes all keys of one database. Log time is unchanged. */
  flush(number: number): void {
    this.#databases[number] = this.#emptyDatabase(number)
  }

  flushAll(): void {
    this.#databases = Array.from({ length: DATABASES }, (_, number) => this.#emptyDatabase(number))
  }

  #emptyDatabase(number: number): Database {
    const database = new Database(this.#logTime)
    if (number > 0 || this.#listener === null) return database
    this.#listener.changed({ type: 'flush' })
    database.follow(this.#listener)
    return database
  }
}
