// The table of idempotency keys. It maps each key to one JSON text of its expiry, fingerprint, outcome and value,
// because a million small objects would take twice the heap. Keys are in the order of their first use.
import { sha256OfText } from '../../codec/sha256.js'
import { canonicalText } from '../values/value-text.js'
import type { Outcome } from './batch-format.js'

export type KeyTable = Map<string, string>

/** The first outcome of a key. */
export interface KeptOutcome {
  readonly fingerprint: string
  readonly outcome: Outcome
  /** The encoded result or error. */
  readonly value: string
}

type StoredKey = readonly [expiresAt: number, fingerprint: string, outcome: Outcome, value: unknown]

/** What V8 needs for an entry of a Map and two strings, beside their characters. */
const ENTRY_BYTES = 96
/** The characters of a stored text beside its value. */
export const STORED_OVERHEAD_LENGTH = 44
/** 132 bits in Base64. */
const FINGERPRINT_LENGTH = 22
/** The most keys that one batch removes. */
const MAX_EXPIRED_PER_BATCH = 10_000
const BEYOND_LATIN_1 = /[^\u0000-\u00ff]/

/** Hashes a call, whatever the order of the keys in its input. */
export function fingerprintOf(transaction: string, input: unknown): string {
  return sha256OfText(JSON.stringify(transaction) + canonicalText(input)).slice(0, FINGERPRINT_LENGTH)
}

/** Returns what a key counts against the budget: about its size on the heap. */
export function bytesOfKey(key: string, stored: string): number {
  return ENTRY_BYTES + bytesOfText(key) + bytesOfText(stored)
}

function bytesOfText(text: string): number {
  return BEYOND_LATIN_1.test(text) ? 2 * text.length : text.length
}

/** Returns the outcome of a key; undefined if it is unknown, or has expired by `now`. */
export function outcomeOfKey(keys: KeyTable, key: string, now: number): KeptOutcome | undefined {
  const stored = keys.get(key)
  if (stored === undefined) return undefined
  const [expiresAt, fingerprint, outcome, value] = JSON.parse(stored) as StoredKey
  return expiresAt <= now ? undefined : { fingerprint, outcome, value: JSON.stringify(value) }
}

/** Stores a key's outcome, and returns by how many bytes the table has grown. */
export function storeKey(keys: KeyTable, key: string, entry: StoredKey): number {
  const stored = JSON.stringify(entry)
  const expired = keys.get(key)
  // A key that is used again after its time moves to the end.
  if (expired !== undefined) keys.delete(key)
  keys.set(key, stored)
  return bytesOfKey(key, stored) - (expired === undefined ? 0 : bytesOfKey(key, expired))
}

/** Removes the oldest keys that have expired, up to a limit. */
export function expireKeys(keys: KeyTable, now: number): { readonly freedBytes: number; readonly isDone: boolean } {
  let freedBytes = 0
  let count = 0
  for (const [key, stored] of keys) {
    if (Number.parseFloat(stored.slice(1, stored.indexOf(','))) > now) break
    if (++count > MAX_EXPIRED_PER_BATCH) return { freedBytes, isDone: false }
    freedBytes += bytesOfKey(key, stored)
    keys.delete(key)
  }
  return { freedBytes, isDone: true }
}
