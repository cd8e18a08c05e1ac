// The keys that a `LevelState` in format 2 keeps for itself. They belong to the database with the empty name, which
// applications can't use, so they are verified, committed, compacted and sent in Raft snapshots like any other key.
import type { LogIndex } from '../../core/types.js'

/** The `Header`. Followed by a database's prefix, it is the key of that database's `DatabaseInfo`. */
export const CATALOG = '\0c'
/** A prefix, followed by a key that expires or has chunks. Such a key has no ordinary record. */
export const EXTENDED = '\0e'
/** A prefix, followed by a key and the position of one chunk of its value. */
export const CHUNKS = '\0k'
/** A prefix, followed by a log time and a key that expires then. */
export const EXPIRIES = '\0t'

const DIGITS = 14

/** Returns the prefix of the keys that an upload has staged. */
export function stagedTable(uploadId: number): string {
  return `\0s${hex(uploadId)}`
}

/** Returns the key under which the history keeps one part of an upload, as that part arrived. */
export function partKey(uploadId: number, part: number): string {
  return `\0p${hex(uploadId)}${hex(part)}`
}

export function chunkKey(key: string, id: number, offset: number): string {
  return CHUNKS + key + hex(id) + hex(offset)
}

/** Returns the key of a database's first change after the index `previous`. */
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
