// The data: sixteen databases, and log time for all of them. It reads no clock: the entries of the log move log time, which decides
// what has expired, at the same place on each replica (H74).
import type { ByteString } from './byte-string.js'
import type { ChangeFollower } from './changes.js'
import { Database } from './database.js'
import type { KvEntry } from './stored-value.js'

/** SELECT takes 0 to 15. */
export const DATABASES = 16

export class KvState {
  #databases: Database[] = []
  #logTime = 0
  #expiredKeys = 0
  #follower: ChangeFollower | null = null

  constructor() {
    this.flushAll()
  }

  get logTime(): number {
    return this.#logTime
  }

  /** Keys that have expired since this node loaded this state. Not part of the state. */
  get expiredKeys(): number {
    return this.#expiredKeys
  }

  /** In the order of their numbers. */
  get databases(): readonly Database[] {
    return this.#databases
  }

  /** Equal for equal data at the same log time; almost always different for different data. */
  get digest(): string {
    const { size, volatileCount, markSum } = this.database(0)
    // So it has been since version 1, which had one database.
    const first = `${size}/${volatileCount}/${this.#logTime}/${markSum}`
    let others = 0
    for (const [number, { size: keys, markSum: marks }] of this.#databases.entries()) {
      if (number > 0 && keys > 0) others = (others + Math.imul(marks ^ keys, 2 * number + 1)) >>> 0
    }
    return others === 0 ? first : `${first}/${others}`
  }

  /** Of database 0. */
  get size(): number {
    return this.database(0).size
  }

  /** Approximate memory used by all keys. */
  get bytes(): number {
    let sum = 0
    for (const database of this.#databases) sum += database.bytes
    return sum
  }

  /** The part of that memory that is on the heap. */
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

  /** In database 0. */
  get(key: ByteString): KvEntry | null {
    return this.database(0).get(key)
  }

  /** When the next key expires, ms since 1970 by log time; null when nothing is volatile. */
  nextExpiry(): number | null {
    let next: number | null = null
    for (const database of this.#databases) {
      const expiry = database.volatileCount === 0 ? null : database.nextExpiry()
      if (expiry !== null && (next === null || expiry < next)) next = expiry
    }
    return next
  }

  /** Lets log time pass, never backward (H127). What is due by then is gone. */
  advance(timestamp: number): void {
    if (timestamp <= this.#logTime) return
    // In whole milliseconds, because expiries and snapshots hold no fractions.
    this.#logTime = Math.floor(timestamp)
    for (const database of this.#databases) this.#expiredKeys += database.advance(this.#logTime)
  }

  /** Frees the memory of about `count` expired keys. Returns whether there are more. */
  sweep(count: number): boolean {
    let isLeft = false
    for (const database of this.#databases) if (database.sweep(count)) isLeft = true
    return isLeft
  }

  /** Runs something that may exceed a limit, in which case all its writes are rolled back. */
  attempt<Result>(run: () => Result, isKept: (result: Result) => boolean): Result {
    const databases = [...this.#databases]
    const changes = this.#follower?.changes ?? 0
    for (const database of databases) database.remember()
    const result = run()
    const stays = isKept(result)
    for (const database of databases) database.settle(stays)
    if (!stays) {
      this.#databases = databases
      this.#follower?.takeBack(changes)
    }
    return result
  }

  /** Reports all changes in database 0 from now on. */
  follow(follower: ChangeFollower): void {
    this.#follower = follower
    this.database(0).follow(follower)
  }

  /** Forgets the data of one database; log time stays. */
  flush(number: number): void {
    this.#databases[number] = this.#emptyDatabase(number)
  }

  flushAll(): void {
    this.#databases = Array.from({ length: DATABASES }, (_, number) => this.#emptyDatabase(number))
  }

  #emptyDatabase(number: number): Database {
    const database = new Database(this.#logTime)
    if (number > 0 || this.#follower === null) return database
    this.#follower.changed({ type: 'flush' })
    database.follow(this.#follower)
    return database
  }
}
