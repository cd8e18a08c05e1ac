// The data and the load of `bench:peers --level`, for any abstract-level database. Each key has a value of its own, which
// doesn't compress, so that every read can be verified. benchmarks/peers/etcd-load/verified.go does the same for etcd.
import { createHash } from 'node:crypto'
import { setImmediate as nextMacrotask } from 'node:timers/promises'
import { closedLoop, type Load } from '../measure/load.js'

export const VALUE_BYTES = 256
export const RANGE_ENTRIES = 100
/**
 * Values are slices of a pool of this many bytes. The size is prime, so that all keys numbered below this size get
 * different slices.
 */
const POOL_BYTES = 1_048_573
export const MAX_KEYS = 1_000_000
/** A prime that scatters the order of keys: for any smaller n, `i * SCATTER % n` is a permutation of `0..n-1`. */
const SCATTER = 2_654_435_761
const FILL_ENTRIES = 1_000

export interface LevelLoad {
  readonly operation: 'put' | 'get' | 'range'
  readonly callers: number
  /** Whether each call starts in a macrotask of its own, like the requests of a server. */
  readonly isSeparate: boolean
}

/** The database methods that the load calls. */
export interface Database {
  put(key: string, value: Buffer, options: { readonly sync: true }): Promise<void>
  get(key: string): Promise<Buffer | undefined>
  batch(operations: { type: 'put'; key: string; value: Buffer }[]): Promise<void>
  iterator(range: { gte: string; lt: string }): { all(): Promise<[string, Buffer][]> }
}

/** Makes classic-level sync each write. A replicated database always syncs, and ignores this option. */
const SYNC = { sync: true } as const
const pool = createHash('shake256', { outputLength: POOL_BYTES + VALUE_BYTES }).digest()

const keyOf = (number: number): string => `key:${String(number).padStart(12, '0')}`
const offsetOf = (number: number): number => (number * SCATTER) % POOL_BYTES
const valueOf = (number: number): Buffer => pool.subarray(offsetOf(number), offsetOf(number) + VALUE_BYTES)
const randomBelow = (count: number): number => Math.floor(Math.random() * count)

function isValueOf(number: number, value: Buffer | undefined): boolean {
  const offset = offsetOf(number)
  return value?.compare(pool, offset, offset + VALUE_BYTES) === 0
}

/** Writes every key, in scattered order. */
export async function fill(db: Database, keys: number): Promise<void> {
  for (let first = 0; first < keys; first += FILL_ENTRIES) {
    const numbers = Array.from(
      { length: Math.min(FILL_ENTRIES, keys - first) },
      (_, at) => ((first + at) * SCATTER) % keys,
    )
    await db.batch(numbers.map((number) => ({ type: 'put', key: keyOf(number), value: valueOf(number) })))
  }
}

/** Runs a load on random keys. @throws Error if a read returned anything but what `fill` wrote */
export async function runLoad(
  db: Database,
  { operation, callers, isSeparate, keys, seconds }: LevelLoad & { readonly keys: number; readonly seconds: number },
): Promise<Load> {
  const wrong = new AbortController()
  const calls = {
    put(): Promise<void> {
      const number = randomBelow(keys)
      return db.put(keyOf(number), valueOf(number), SYNC)
    },
    async get(): Promise<void> {
      const number = randomBelow(keys)
      if (!isValueOf(number, await db.get(keyOf(number)))) wrong.abort(keyOf(number))
    },
    async range(): Promise<void> {
      const first = randomBelow(keys - RANGE_ENTRIES + 1)
      const entries = await db.iterator({ gte: keyOf(first), lt: keyOf(first + RANGE_ENTRIES) }).all()
      const areRight = entries.every(([key, value], at) => key === keyOf(first + at) && isValueOf(first + at, value))
      if (entries.length !== RANGE_ENTRIES || !areRight) wrong.abort(keyOf(first))
    },
  }
  const call = calls[operation]
  const separately = () => nextMacrotask().then(call)
  const load = await closedLoop({ callers, seconds, call: isSeparate ? separately : call, signal: wrong.signal })
  if (wrong.signal.aborted) throw new Error(`a ${operation} at ${String(wrong.signal.reason)} returned a wrong result`)
  return load
}
