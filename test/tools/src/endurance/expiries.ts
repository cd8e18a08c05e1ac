// The model of the keys that expire. All processes share one clock, and a key's time starts between the call that
// writes it and the answer.

/** Reads may lag behind an expiry by a second. The rest is a margin. */
const GRACE_MS = 2_000
/** Log time loses a little at each change of leader, and later catches up by running this much faster. */
const MAX_SLEW_RATIO = 0.1

/** From the call to the answer, by `Date.now`. */
export interface Interval {
  readonly startMs: number
  readonly endMs: number
}

export class Expiries {
  /** The number of keys that were confirmed to be gone. */
  expiredCount = 0
  /** When each of the other keys may expire. */
  readonly #pending = new Map<string, Interval>()

  get pendingCount(): number {
    return this.#pending.size
  }

  add(keys: readonly string[], write: Interval, ttlMs: number): void {
    const leastMs = Math.max(Math.floor(ttlMs / (1 + MAX_SLEW_RATIO)), ttlMs - GRACE_MS)
    for (const key of keys) this.#pending.set(key, { startMs: write.startMs + leastMs, endMs: write.endMs + ttlMs })
  }

  /** @throws Error if a key is gone before its time */
  checkNotEarly(subject: string, has: (key: string) => boolean, nowMs: number): void {
    for (const [key, { startMs }] of this.#pending) {
      if (nowMs < startMs && !has(key)) {
        throw new Error(`${subject} lacks '${key}' ${startMs - nowMs} ms before its time`)
      }
    }
  }

  /** Checks a read of all expiring keys. @throws Error if a key is gone early, or is served late */
  check(subject: string, keys: readonly string[], read: Interval): void {
    this.checkNotEarly(subject, (key) => keys.includes(key), read.endMs)
    for (const [key, { endMs }] of this.#pending) {
      if (keys.includes(key) && read.startMs <= endMs + GRACE_MS) continue
      if (keys.includes(key)) throw new Error(`${subject} has '${key}' ${read.startMs - endMs} ms after its time`)
      this.#pending.delete(key)
      this.expiredCount += 1
    }
    const returned = keys.find((key) => !this.#pending.has(key))
    if (returned !== undefined) throw new Error(`${subject} has '${returned}', which was gone`)
  }
}
