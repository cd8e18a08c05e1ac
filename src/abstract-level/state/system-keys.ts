// The keys that a state in format 2 keeps for itself. They belong to the database with the empty name, which
// applications can't use, so they are verified, committed, compacted and sent in snapshots like any other key.
import type { LogIndex } from '../../core/types.js'

/** The `Header`. Followed by a database's prefix, it is the key of that database's `DatabaseInfo`. */
export const CATALOG = '\0c'
/** Followed by a key that expires or has chunks. Such a key has no ordinary record. */
export const EXTENDED = '\0e'
/** Followed by a key, and the position of one chunk of its value. */
export const CHUNKS = '\0k'
/** Followed by a time, and a key that expires then. */
export const EXPIRIES = '\0t'

const DIGITS = 14

/** Followed by a key that an upload writes. */
export function stagedTable(uploadId: number): string {
  return `\0s${hex(uploadId)}`
}

/** One part of an upload as it arrived, for the history. */
export function partKey(uploadId: number, part: number): string {
  return `\0p${hex(uploadId)}${hex(part)}`
}

export function chunkKey(key: string, id: number, offset: number): string {
  return CHUNKS + key + hex(id) + hex(offset)
}

/** The first change of a database after the index `previous`. */
export function historyKey(database: string, previous: LogIndex): string {
  return `\0h${database}${hex(previous)}`
}

export function expiryKey(expiresAt: number, key: string): string {
  return EXPIRIES + hex(expiresAt) + key
}

/** Reverses `expiryKey`. */
export function parseExpiryKey(stored: string): { readonly expiresAt: number; readonly key: string } {
  const end = EXPIRIES.length + DIGITS
  return { expiresAt: Number.parseInt(stored.slice(EXPIRIES.length, end), 16), key: stored.slice(end) }
}

/** Keys are cut to this length when they only mark where a scan resumes. */
export function resumePoint(key: string): string {
  return key.slice(0, 512)
}

function hex(number: number): string {
  return number.toString(16).padStart(DIGITS, '0')
}
